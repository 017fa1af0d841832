# Only the client, for FetchContent and add_subdirectory(): see docs/guides/cpp.md. Meson builds
# everything else. The targets have the same names as after find_package(conclave).
cmake_minimum_required(VERSION 4.4)
project(conclave LANGUAGES C)

find_package(Threads REQUIRED)
# The library loads OpenSSL when it first uses credentials, so the build takes only its headers.
find_path(CONCLAVE_OPENSSL_INCLUDE_DIR openssl/core_names.h HINTS "${OPENSSL_ROOT_DIR}/include")
if(NOT CONCLAVE_OPENSSL_INCLUDE_DIR)
  message(FATAL_ERROR "Conclave needs the headers of OpenSSL 3 or 4: install libssl-dev, or set OPENSSL_ROOT_DIR.")
endif()

# scripts/bindings writes these lists.
foreach(list includes flags)
  file(STRINGS "bindings/c/${list}.txt" conclave_${list})
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "bindings/c/${list}.txt")
endforeach()

add_library(conclave_c STATIC bindings/c/library.c security/openssl_load.c)
# The other project's unity builds are not tested.
set_target_properties(conclave_c PROPERTIES OUTPUT_NAME conclave POSITION_INDEPENDENT_CODE ON UNITY_BUILD OFF)
# BEFORE: the other project may have headers of the same names.
target_include_directories(conclave_c BEFORE PRIVATE ${conclave_includes})
target_include_directories(conclave_c PRIVATE "${CONCLAVE_OPENSSL_INCLUDE_DIR}" INTERFACE include)
# -w: the other project's warnings must not break this code. Without a build type, it is still optimized.
target_compile_options(conclave_c PRIVATE ${conclave_flags} "-include${PROJECT_SOURCE_DIR}/bindings/c/prefix.h" -w
  $<$<CONFIG:>:-O2>)
target_link_libraries(conclave_c PUBLIC Threads::Threads ${CMAKE_DL_LIBS})
# A thread that waits for the name server can outlive its client, so dlclose() must not unload the code.
target_link_options(conclave_c INTERFACE "LINKER:-z,nodelete")

add_library(conclave_cpp INTERFACE)
target_include_directories(conclave_cpp SYSTEM INTERFACE bindings/cpp/include)
target_compile_features(conclave_cpp INTERFACE cxx_std_17)
target_link_libraries(conclave_cpp INTERFACE conclave_c)

add_library(conclave::conclave ALIAS conclave_c)
add_library(conclave::static ALIAS conclave_c)
add_library(conclave::cpp ALIAS conclave_cpp)
