#pragma once
// S3's operations, by Amazon's names; dfs-s3(8) lists them.
//
// Thread: the loop's. The call outlives the promise and the response's stream.
// Errors: thrown as a Refusal.
// REQUIRES: the router has checked the request's parameters, headers and key, and its right to
// write.

#include "tools/gateway/s3/s3_call.h"

namespace dfs::gateway::s3 {

// buckets.cc. The first three have not entered a bucket.
Task<Response> listBuckets(S3Call& call);
Task<Response> createBucket(S3Call& call);
Task<Response> deleteBucket(S3Call& call);
Task<Response> headBucket(S3Call& call);
Task<Response> getBucketLocation(S3Call& call);
Task<Response> getBucketVersioning(S3Call& call);

// listings.cc
Task<Response> listObjects(S3Call& call);
Task<Response> listObjectsV2(S3Call& call);
Task<Response> listMultipartUploads(S3Call& call);

// reads.cc
Task<Response> getObject(S3Call& call);  // Also serves HEAD.
Task<Response> getObjectTagging(S3Call& call);

// writes.cc
Task<Response> putObject(S3Call& call);  // Also copies an object.
Task<Response> deleteObject(S3Call& call);
Task<Response> deleteObjects(S3Call& call);

// multipart.cc
Task<Response> createMultipartUpload(S3Call& call);
Task<Response> uploadPart(S3Call& call);  // Also copies a part.
Task<Response> listParts(S3Call& call);
Task<Response> completeMultipartUpload(S3Call& call);
Task<Response> abortMultipartUpload(S3Call& call);
Task<void> abortUploadsIn(S3Call& call, InodeId bucket);
// Aborts the uploads of all users. Call it once the bucket is removed.

}  // namespace dfs::gateway::s3
