/// The settings of jemalloc, which looks for this name. Its thread gives freed memory back to the
/// system, also when the node is idle. Messages take some kilobytes each and come by the hundred,
/// which the caches of threads would not hold by default.
extern "C" {
const char* malloc_conf
  = "background_thread:true,max_background_threads:1,dirty_decay_ms:2000,narenas:4,"
    "tcache_nslots_small_min:128,tcache_gc_incr_bytes:1048576";
}
