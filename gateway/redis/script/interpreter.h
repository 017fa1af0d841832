// The one state of Lua in which all scripts run. It keeps their compiled forms.
//
// A script that needs too much time or memory is abandoned (watchdog.h), and the state is thrown away with it. So
// pcall() cannot catch that. Code that Lua calls must not use Lua while it holds the watchdog.
//
//   sandbox.c   the libraries that scripts see       calls.c    the table `redis`
//   results.c   what a script returns, as a reply    values.c   what a command replies, as a value
//   libraries.h cjson, cmsgpack, struct and bit
#ifndef CONCLAVE_GATEWAY_REDIS_INTERPRETER_H
#define CONCLAVE_GATEWAY_REDIS_INTERPRETER_H

#include <lauxlib.h>
#include <lua.h>

#include "redis/data/run.h"

#define SHA_BYTES       41u       // as text
#define SANDBOX_GLOBALS "globals" // in the registry: the table that scripts can only read

struct interpreter { // starts zeroed
    lua_State *lua;  // NULL until a script needs it
    GQueue blocks;   // all its memory
    size_t bytes, bytes_max;
    GRand *random;
    struct execution *execution;
};

struct execution { // of one script
    const struct run *run;
    const char *sha;
    struct bytes code;
    bool only_compiles, is_read_only;
    uint32_t keys; // among the arguments of `run`

    // Only the interpreter uses these.
    struct place place;
    struct reply inner; // of the script's last command
    bool is_compiled;
    bool has_seeded; // the random numbers, which the next script must not continue
};

// Replies with the result or the script's error, or not at all after only_compiles and is_compiled. After a failure
// the reply is incomplete.
enum store_failure interpreter_run(struct interpreter *interpreter, struct execution *execution);
void interpreter_clear(struct interpreter *interpreter);

// ---------------------------------------------------------------- for its parts

struct interpreter *interpreter_of(lua_State *lua);

static inline struct bytes string_at(lua_State *lua, int index) {
    size_t length = 0;
    const char *text = lua_tolstring(lua, index, &length);
    return (struct bytes){(const uint8_t *)text, length};
}

static inline void push_bytes(lua_State *lua, struct bytes bytes) {
    lua_pushlstring(lua, bytes.length > 0 ? (const char *)bytes.data : "", bytes.length);
}

// Pushes the field of the table on top, without metamethods, if it has this type.
bool push_field(lua_State *lua, const char *name, int type);

void sha_of(struct bytes text, char sha[SHA_BYTES]); // scripts.c
void sandbox_open(lua_State *lua);
void calls_push_library(lua_State *lua);
void results_reply(lua_State *lua, const struct execution *execution); // pops the result
void values_push_reply(lua_State *lua, struct bytes reply);
void values_wrap(lua_State *lua,
                 const char *name); // replaces the top with a table that has it as this field

#endif
