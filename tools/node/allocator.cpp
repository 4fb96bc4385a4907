/// The settings of jemalloc, which looks for this name. Its thread gives freed memory back to the
/// system, also when the node is idle.
extern "C" {
const char* malloc_conf
  = "background_thread:true,max_background_threads:1,dirty_decay_ms:2000,narenas:4";
}
