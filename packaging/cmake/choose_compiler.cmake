# Chooses the compiler unless CXX or CMAKE_CXX_COMPILER names one: GCC 16 or later, or else Clang 22. Include this file before project().
#
# Clang serves where there is no such GCC, as on a fresh Debian 12 or 13.
option(DFS_PREFER_CLANG "For developers: Clang 22 if it is installed, which compiles in half the time and has libFuzzer" OFF)

function(dfs_is_recent_gcc result program)
  execute_process(COMMAND ${program} -dumpfullversion OUTPUT_VARIABLE version OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
  if(NOT version VERSION_GREATER_EQUAL 16)
    set(${result} FALSE PARENT_SCOPE)
  endif()
endfunction()

if(NOT DEFINED CMAKE_CXX_COMPILER AND NOT DEFINED ENV{CXX})
  if(DFS_PREFER_CLANG)
    find_program(cxx_compiler NAMES clang++-22 NO_CACHE)
  endif()
  find_program(cxx_compiler NAMES g++ g++-16 VALIDATOR dfs_is_recent_gcc NO_CACHE)
  find_program(cxx_compiler NAMES clang++-22 clang++ NO_CACHE)
  if(cxx_compiler)
    set(CMAKE_CXX_COMPILER ${cxx_compiler})
    if(NOT DEFINED CMAKE_C_COMPILER AND NOT DEFINED ENV{CC})
      string(REGEX REPLACE "clang\\+\\+([^/]*)$" "clang\\1" c_compiler ${cxx_compiler})
      string(REGEX REPLACE "g\\+\\+([^/]*)$" "gcc\\1" CMAKE_C_COMPILER ${c_compiler})
    endif()
  endif()
endif()
