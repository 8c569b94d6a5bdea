#pragma once
// The field in which gateways store an S3 key's secret, as "FIELD=SECRET" in a symbolic link that
// root owns (tools/gateway/README.md). A mirror of the cluster's root receives the link without the
// secret.

namespace dfs {

inline constexpr const char* kS3SecretField = "dfs-s3-secret";

}  // namespace dfs
