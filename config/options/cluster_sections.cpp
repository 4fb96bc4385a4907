#include "config/options/sections.hpp"

// Declares the server options for clusters, backups and storage. Each row has an option's scope
// (whether it belongs to one node, or is a setting that the cluster shares; see scope.hpp), its
// name, its member of `node_options`, its bounds and its help. Flags, the configuration file,
// `--help`, cluster settings and the reference page are all derived from these rows, so they cannot
// disagree. Defaults are the initializers of the members.
namespace tutti::config::sections {

namespace {

auto init_cluster_option() {
  auto init = boolean("init-cluster", &self::init_cluster,
                      "Create a new cluster in the data directory and exit, unless a node in "
                      "'join' is running. Run it once, on one node.");
  init.in_file = false;
  return init;
}

auto hold_upgrade_option() {
  return boolean(
    "hold-upgrade", &self::hold_upgrade,
    "Keep the protocol and the data format of the previous release until 'tutti cluster "
    "finalize', so that you can roll back. See docs/operate/upgrade.md.");
}

} // namespace

lines cluster_lines() {
  return {
    {scope::machine, integer("node-id", &self::node_id, {1, 1'000'000'000},
                             "Permanent ID of this node. Cannot be changed after the data "
                             "directory is created. A node that joins a cluster is assigned one.")},
    {scope::machine,
     text("listen", &self::listen, 300,
          "IP:PORT on which this node listens for other nodes. Set it to create or join a cluster; "
          "it is saved in the data directory. Empty: single-node mode.")},
    {scope::node, text("service-listen", &self::service_listen, 300,
                       "IP:PORT on which services connect with the client library, over mutual "
                       "TLS. Empty: disabled.")},
    {scope::machine,
     text("advertise", &self::advertise, 300,
          "HOST or HOST:PORT at which other nodes reach this node, if that is not 'listen'. HOST "
          "may be a DNS name. With it, 'listen' may be 0.0.0.0:PORT.")},
    {scope::machine,
     text("join", &self::join, 20'000,
          "Comma-separated HOST:PORT of cluster members; may include this node. A node with an "
          "empty data directory joins through them with 'token', and never creates a cluster. A "
          "member uses them to find nodes whose addresses have changed.")},
    {scope::machine,
     duration("join-timeout", &self::join_timeout_ms, {0, day},
              "How long a new node tries to join before it exits. 0s: indefinitely, also while "
              "'token-file' is missing or the cluster rejects the node.")},
    {scope::machine, init_cluster_option()},
    {scope::node, choice("profile", &self::profile, {"none", "production"},
                         "'production' requires authentication and limits for steps, and tolerates "
                         "more failures. See docs/operate/production.md.")},
    {scope::node, hold_upgrade_option()},
    {scope::machine,
     text("zone", &self::zone, 63,
          "Failure domain of this node, such as an availability zone or a rack. The replicas of a "
          "shard are placed in different zones. Same as the label zone=NAME.")},
    {scope::machine, text("token", &self::token, 200,
                          "Join token, created by 'tutti node token'. Prefer the variable "
                          "TUTTI_JOIN_TOKEN; an API token in TUTTI_TOKEN is ignored.")},
    {scope::machine,
     path("token-file", &self::token_file,
          "File that contains the join token, instead of 'token'. Read only when the node joins.")},
    {scope::initial, text("cluster-name", &self::cluster_name, 64,
                          "Name of a new cluster: letters, digits and '-'.")},
    {scope::machine, text("labels", &self::labels, 2000,
                          "Comma-separated node labels (KEY=VALUE or NAME) that steps can select "
                          "with 'node_labels'.")},
    {scope::node,
     boolean("insecure", &self::insecure,
             "Disable TLS between nodes. Only for nodes of one account on one machine. Cannot "
             "be changed after the cluster is created.")},
    {scope::node,
     duration("link-silence", &self::link_silence_ms, {200, 100 * second},
              "Time without a message after which another node is considered unreachable.")},
    {scope::initial,
     integer("replicas", &self::replicas, {1, 7},
             "Number of replicas of each shard in a new cluster. An even number is rounded down to "
             "an odd one. Change it later with 'tutti cluster set'. Without it, the production "
             "profile uses 5 from five members on.")},
    {scope::initial,
     duration("dead-after", &self::dead_after_ms, {second, 30 * day},
              "Time after which the replicas of an unreachable node are rebuilt on other nodes. "
              "Applies to a new cluster; change it later with 'tutti cluster set'.")},
    {scope::node, duration("raft-heartbeat", &self::raft_heartbeat_ms, {10, 10 * second},
                           "Interval between heartbeats from a shard's leader to its followers.")},
    {scope::node,
     duration("raft-election-timeout", &self::raft_election_timeout_ms, {50, 100 * second},
              "Minimum time without a heartbeat before a follower starts a leader election.")},
    {scope::node, integer("raft-log-entries", &self::raft_log_entries, {100, 10'000'000},
                          "Number of log entries per shard to keep for lagging replicas. A replica "
                          "that lags further receives a snapshot.")},
  };
}

lines backup_lines() {
  return {
    {scope::node,
     text<self>("backup-to", &self::backup_to, 4096,
                "Location for continuous backup: an absolute path, or 's3://BUCKET/PREFIX'. Of the "
                "reachable nodes that have this option, the one with the lowest number takes the "
                "backups. Empty: no continuous backup.")},
    {scope::cluster, duration<self>("backup-interval", &self::backup_interval_ms, {second, day},
                                    "Time between two backups.")},
    {scope::minimum,
     duration<self>(
       "backup-retention", &self::backup_retention_ms, {second, 3650 * day},
       "Minimum time for which backups are kept. They are deleted after about twice this time.")},
    {scope::node,
     integer<self>("backup-concurrency", &self::backup_concurrency, {1, backup_concurrency_max},
                   "Maximum number of files that a backup copies at a time.")},
    {scope::cluster,
     bytes<self>(
       "backup-verify-bytes", &self::backup_verify_bytes, {0, 64 * gb},
       "How much of the newest backup each periodic check reads back. 0: checks only list the "
       "files.")},
  };
}

lines storage_lines() {
  return {
    {scope::machine,
     bytes("write-buffer-bytes", &self::write_buffer_bytes, {mb, 64 * gb},
           "Size of the RocksDB write buffer. The default is 1/16 of the memory, at most 64MB.")},
    {scope::machine, bytes("block-cache-bytes", &self::block_cache_bytes, {mb, 1024 * gb},
                           "Size of the RocksDB block cache. The default is 1/16 of the memory up "
                           "to 64MB, or 1/512 up to 4GB if that is larger.")},
    {scope::machine, bytes("reserve-disk-bytes", &self::reserve_disk_bytes, {0, mb * gb},
                           "Free disk space below which the node rejects new work. Running work, "
                           "deletion and retention continue. 0 also disables the inode check.")},
    {scope::location,
     text<self>(
       "blob-store", &self::blob_store, 4096,
       "Where the values and files of runs are stored: a directory, or 's3://BUCKET/PREFIX'. In a "
       "cluster, a directory must be a shared mount. Empty: the data directory.")},
    {scope::location,
     text<self>(
       "s3-endpoint", &self::s3_endpoint, 1000,
       "URL of an S3-compatible service, such as MinIO. Empty: $AWS_ENDPOINT_URL, or Amazon S3.")},
    {scope::location,
     text<self>("s3-region", &self::s3_region, 100,
                "Default region of buckets. A location can override each 's3-' option, as in "
                "'s3://BUCKET/PREFIX?region=eu-west-1'. Empty: $AWS_REGION, $AWS_DEFAULT_REGION or "
                "'us-east-1'.")},
    {scope::node, path<self>("s3-credentials-file", &self::s3_credentials_file,
                             "File with the S3 access key, in the format of '~/.aws/credentials'. "
                             "Empty: $AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY.")},
    {scope::node,
     path<self>("s3-ca-file", &self::s3_ca_file,
                "PEM file with the CAs to trust for S3. Empty: the CAs of the system.")},
    {scope::node,
     choice<self>("s3-identity", &self::s3_identity,
                  {"keys", "web-identity", "container", "instance"},
                  "Source of the S3 credentials. 'keys': an access key. 'web-identity': a role "
                  "that is assumed with a token file. 'container': the role of an ECS task or EKS "
                  "pod. 'instance': the role of the EC2 instance.")},
    {scope::node, text<self>("s3-identity-endpoint", &self::s3_identity_endpoint, 1000,
                             "URL of the service that issues the credentials of 's3-identity'. "
                             "Empty: the one that the AWS SDKs use.")},
    {scope::location, choice<self>("s3-encryption", &self::s3_encryption,
                                   {"default", "AES256", "aws:kms", "aws:kms:dsse"},
                                   "Server-side encryption of the objects that this node writes. "
                                   "'default': that of the bucket.")},
    {scope::location,
     text<self>(
       "s3-kms-key", &self::s3_kms_key, 2048,
       "ID, ARN or alias of the KMS key for 's3-encryption'. Empty: the AWS managed key.")},
  };
}

} // namespace tutti::config::sections
