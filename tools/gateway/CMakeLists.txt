pkg_check_modules(EXPAT REQUIRED IMPORTED_TARGET expat)
pkg_check_modules(ARCHIVE REQUIRED IMPORTED_TARGET libarchive)
# Linked statically, because the shared library needs libxml2 and ICU, which would bloat the container image.
dfs_prefer_static(ARCHIVE libarchive.a nettle z)
set_target_properties(PkgConfig::ARCHIVE PROPERTIES INTERFACE_LINK_OPTIONS LINKER:--gc-sections) # drops the formats that need them

dfs_library(dfs_http http dfs_page dfs_common PkgConfig::EXPAT)
dfs_library(dfs_gateway_state state dfs_http dfs_paths)
dfs_library(dfs_routes routes dfs_gateway_state dfs_restore PkgConfig::ARCHIVE)
dfs_library(dfs_gateway . dfs_routes)
dfs_library(dfs_s3 s3 dfs_gateway PkgConfig::ISAL)

dfs_program(dfs-http main.cc dfs_s3)
# Beside dfs, which starts them. packaging/system.cmake.in installs the link.
set_target_properties(dfs-http PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tools)
file(CREATE_LINK dfs-http ${CMAKE_BINARY_DIR}/tools/dfs-s3 SYMBOLIC)
