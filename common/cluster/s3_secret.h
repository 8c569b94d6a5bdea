#pragma once
// The field in which gateways store an S3 key's secret, as "FIELD=SECRET" in a symbolic link of root's (tools/gateway/README.md).
// A mirror of the cluster's root sends it without the secret.

namespace dfs {

inline constexpr const char* kS3SecretField = "dfs-s3-secret";

}  // namespace dfs
