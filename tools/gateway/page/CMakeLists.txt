# The files of assets/ become the rows of a table in assets.cc. Changing one runs this again.
file(GLOB assets CONFIGURE_DEPENDS assets/*.css assets/*.js assets/*.svg)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${assets})
set(rows "")
foreach(asset ${assets})
  get_filename_component(name ${asset} NAME)
  file(READ ${asset} text)
  file(SHA1 ${asset} sum)
  string(APPEND rows "{\"${name}\", \"\\\"${sum}\\\"\", R\"asset(${text})asset\"},\n")
endforeach()
file(WRITE ${CMAKE_CURRENT_BINARY_DIR}/page_assets.new "${rows}")
configure_file(${CMAKE_CURRENT_BINARY_DIR}/page_assets.new ${CMAKE_BINARY_DIR}/generated/page_assets.inc COPYONLY)

# GnuTLS loads it anyway. It has no file for pkg-config.
find_library(DFS_UNISTRING unistring REQUIRED)
dfs_library(dfs_page . dfs_reports ${DFS_UNISTRING})
