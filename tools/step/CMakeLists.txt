# The supervisor of local jobs. Each running job has one, so it takes only the few files it
# needs and is linked statically: no CAF, no RocksDB, no dynamic loading.
add_executable(tutti-step
  main.cpp
  account_files.cpp
  background_processes.cpp
  boost_json.cpp
  container.cpp
  daemon_link.cpp
  external_id.cpp
  failed_command.cpp
  job_start.cpp
  mask_file.cpp
  parent_tree.cpp
  park_file.cpp
  pod_init.cpp
  pod_install.cpp
  sandbox.cpp
  sandbox_init.cpp
  sandbox_root.cpp
  secret_files.cpp
  supervisor.cpp
  supervisor_result.cpp
  warm_parent.cpp
  warm_sandbox.cpp
  ${PROJECT_SOURCE_DIR}/actors/executors/process/attachments.cpp
  ${PROJECT_SOURCE_DIR}/actors/executors/process/attempt_files.cpp
  ${PROJECT_SOURCE_DIR}/actors/executors/process/blob_digest.cpp
  ${PROJECT_SOURCE_DIR}/actors/executors/process/job_cgroups.cpp
  ${PROJECT_SOURCE_DIR}/actors/executors/process/job_traces.cpp
  ${PROJECT_SOURCE_DIR}/actors/executors/process/kernel_files.cpp
  ${PROJECT_SOURCE_DIR}/actors/executors/process/last_line.cpp
  ${PROJECT_SOURCE_DIR}/actors/executors/process/log_segments.cpp
  ${PROJECT_SOURCE_DIR}/actors/executors/process/output_pages.cpp
  ${PROJECT_SOURCE_DIR}/actors/executors/process/output_scanner.cpp
  ${PROJECT_SOURCE_DIR}/actors/executors/process/outputs.cpp
  ${PROJECT_SOURCE_DIR}/actors/executors/process/process_tree.cpp
  ${PROJECT_SOURCE_DIR}/actors/executors/process/python/parent_order.cpp
  ${PROJECT_SOURCE_DIR}/actors/executors/process/python/preload_choice.cpp
  ${PROJECT_SOURCE_DIR}/actors/executors/process/run_folder.cpp
  ${PROJECT_SOURCE_DIR}/actors/executors/process/step_files.cpp
  ${PROJECT_SOURCE_DIR}/actors/executors/process/tree_removal.cpp
  ${PROJECT_SOURCE_DIR}/runtime/base/base64.cpp
  ${PROJECT_SOURCE_DIR}/runtime/base/error_excerpt.cpp
  ${PROJECT_SOURCE_DIR}/runtime/base/escapes.cpp
  ${PROJECT_SOURCE_DIR}/runtime/base/json_masking.cpp
  ${PROJECT_SOURCE_DIR}/runtime/base/json_spans.cpp
  ${PROJECT_SOURCE_DIR}/runtime/base/json_syntax.cpp
  ${PROJECT_SOURCE_DIR}/runtime/base/log_line.cpp
  ${PROJECT_SOURCE_DIR}/runtime/base/masker.cpp)
target_link_libraries(tutti-step PRIVATE tutti_flags Boost::headers)
set_target_properties(tutti-step PROPERTIES
  RUNTIME_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
# The sanitizers have no static runtime. The supervisor must have one thread to enter a namespace, and ThreadSanitizer adds a second.
if(NOT TUTTI_SANITIZE OR TUTTI_SANITIZE STREQUAL thread)
  set_target_properties(tutti-step PROPERTIES TUTTI_UNSANITIZED ON)
  target_link_options(tutti-step PRIVATE -static)
endif()
