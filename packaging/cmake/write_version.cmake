# cmake -Dversion=[VERSION] -Doutput=FILE -P write_version.cmake: writes the source of dfs_version, unless it is up to date.
cmake_policy(VERSION 4.4)
if(NOT version)
  execute_process(COMMAND bash ${CMAKE_CURRENT_LIST_DIR}/../version.sh OUTPUT_VARIABLE version OUTPUT_STRIP_TRAILING_WHITESPACE
                  COMMAND_ERROR_IS_FATAL ANY)
endif()
file(CONFIGURE OUTPUT ${output} CONTENT "namespace dfs { const char* versionText() { return \"@version@\"; } }\n" @ONLY)
