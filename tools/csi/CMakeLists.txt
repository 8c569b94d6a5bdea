# Only with -DDFS_CSI=ON. The quickstart shares its build directory with the tests, so dfs-csi is neither part of dfs_programs nor
# installed by default: `cmake --install BUILD --component csi` installs it.
pkg_check_modules(GRPC grpc++ protobuf-lite)
find_program(DFS_PROTOC protoc)
if(NOT GRPC_FOUND OR NOT DFS_PROTOC)
  message(FATAL_ERROR "dfs-csi needs gRPC and protoc: run packaging/install-deps.sh --csi, or configure with -DDFS_CSI=OFF.")
endif()

set(generated ${CMAKE_BINARY_DIR}/generated)
set(protos ${CMAKE_CURRENT_SOURCE_DIR}/csi.proto ${CMAKE_CURRENT_SOURCE_DIR}/registration.proto)
set(messages csi.pb.cc csi.pb.h registration.pb.cc registration.pb.h)
list(TRANSFORM messages PREPEND ${generated}/tools/csi/)
add_custom_command(
  OUTPUT ${messages}
  COMMAND ${DFS_PROTOC} -I ${CMAKE_SOURCE_DIR} --cpp_out ${generated} ${protos}
  DEPENDS ${protos}
  VERBATIM)
add_library(dfs_csi_messages STATIC ${messages})
target_include_directories(dfs_csi_messages SYSTEM PUBLIC ${generated})
target_compile_options(dfs_csi_messages PRIVATE -w -O0)
# Without pkg-config's compiler options, which would rule out the precompiled headers.
list(REMOVE_DUPLICATES GRPC_LINK_LIBRARIES)
target_link_libraries(dfs_csi_messages PUBLIC ${GRPC_LINK_LIBRARIES})

dfs_compiler_options(GNU -Wno-cpp) # Abseil, which gRPC uses, includes <ciso646>
dfs_library(dfs_csi . dfs_restore dfs_csi_messages)
target_compile_options(dfs_csi PUBLIC -Wno-cpp) # Debian's Abseil includes <ciso646>, which warns
add_executable(dfs-csi main.cc)
target_link_libraries(dfs-csi PRIVATE dfs_version dfs_csi)
target_link_options(dfs-csi PRIVATE LINKER:--as-needed)
dfs_cold(dfs-csi)
dfs_link_hot_code_first(dfs-csi PRIVATE)
set_target_properties(dfs-csi PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tools) # beside dfs, which it runs
install(TARGETS dfs-csi COMPONENT csi EXCLUDE_FROM_ALL)
