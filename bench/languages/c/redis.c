// The driver for Redis and its gateway, with hiredis: see bench/languages/README.md.
#include <hiredis/hiredis.h>

#include "driver.h"

#define OWNER "a random string"

static redisContext *redis;

// Sends the commands that have gathered, and takes their replies.
static void await_replies(size_t count) {
    for (; count > 0; count--) {
        redisReply *reply;
        if (redisGetReply(redis, (void **)&reply) != REDIS_OK) errx(1, "%s", redis->errstr);
        if (reply->type == REDIS_REPLY_ERROR) errx(1, "%s", reply->str);
        if (reply->type == REDIS_REPLY_NIL) errx(1, "a condition does not hold");
        freeReplyObject(reply);
    }
}

static void lock(void) {
    redisAppendCommand(redis, "SET lock %s NX PX 5000", OWNER);
    await_replies(1);
    redisAppendCommand(redis, "EVAL %s 1 lock %s",
                       "if redis.call('get', KEYS[1]) == ARGV[1] then "
                       "return redis.call('del', KEYS[1]) end",
                       OWNER);
    await_replies(1);
}

static void put(void) {
    redisAppendCommand(redis, "SET string %b", value, size);
    await_replies(1);
}

static void get(void) {
    redisAppendCommand(redis, "GET string");
    await_replies(1);
}

static void cas(void) {
    redisAppendCommand(redis, "WATCH string");
    redisAppendCommand(redis, "GET string");
    await_replies(2);
    redisAppendCommand(redis, "MULTI");
    redisAppendCommand(redis, "SET string %b", value, size);
    redisAppendCommand(redis, "EXEC");
    await_replies(3);
}

static void txn(void) {
    redisAppendCommand(redis, "MULTI");
    for (size_t i = 0; i < size; i++)
        redisAppendCommand(redis, "SET strings/%d %b", (int)i, value, (size_t)SMALL_BYTES);
    redisAppendCommand(redis, "EXEC");
    await_replies(size + 2);
}

static const struct operation operations[] = {{"lock", lock}, {"put", put}, {"get", get},
                                              {"cas", cas},   {"txn", txn}, {}};

int main(void) {
    char host[64];
    const char *endpoint = getenv("CONCLAVE_ENDPOINTS");
    const char *colon = endpoint ? strrchr(endpoint, ':') : nullptr;
    if (!colon) tool_usage("usage: CONCLAVE_ENDPOINTS=HOST:PORT language_redis\n", false);
    snprintf(host, sizeof host, "%.*s", (int)(colon - endpoint), endpoint);
    redis = redisConnect(host, (int)tool_number("the port", colon + 1, 1, UINT16_MAX));
    if (!redis || redis->err) errx(1, "cannot connect to %s", endpoint);
    while (serve_request(operations)) continue;
    return 0;
}
