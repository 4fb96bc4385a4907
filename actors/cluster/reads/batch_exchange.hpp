#pragma once

#include "actors/cluster/reads/batch_messages.hpp"
#include "runtime/base/error.hpp"
#include "runtime/cluster/placement.hpp"

#include <cstdint>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <string_view>
#include <vector>

namespace tutti::actors {

class cluster_rows;
class node_links;
class peer_read_queue;

/// Sends batches of reads to other nodes, and serves theirs. Any thread; no function waits.
class batch_exchange {
public:
  batch_exchange(cluster_rows& rows, node_links& links, peer_read_queue& queue)
    : rows_(rows),
      links_(links),
      queue_(queue) {}

  struct call {
    std::uint64_t number = 0;
    std::future<std::vector<shard_pages>> response; ///< empty if the node is unreachable
  };

  /// Each call must be ended with `finish`.
  call send(cluster::node_no to, std::vector<shard_read> reads);
  void finish(std::uint64_t number);

  void on_request(cluster::node_no from, std::string_view payload);
  void on_response(cluster::node_no from, std::string_view payload);

  /// Ends the calls to a node; 0: to all nodes.
  void on_down(cluster::node_no node);

private:
  struct open_call {
    cluster::node_no node = 0;
    std::promise<std::vector<shard_pages>> response;
  };

  struct served_batch;

  void serve(served_batch& batch, const shard_read& read, const result<bool>& is_current);

  cluster_rows& rows_;
  node_links& links_;
  peer_read_queue& queue_;

  std::mutex lock_;
  std::map<std::uint64_t, open_call> calls_;
  std::uint64_t last_number_ = 0;
};

} // namespace tutti::actors
