// The native methods of conclave.Agent. Addresses are passed as longs. Texts are passed as UTF-8 in
// frames or arrays, because the strings of JNI have another encoding.
//
// The library's thread never comes here. The only call into Java is that of a polled agent, on the
// thread that polls or closes it.
#include <assert.h>
#include <jni.h>
#include <string.h>

#include "frames.h"
#include "waiter.h"

// An interrupt takes effect only after this wait. A slower call hardly gains from it.
#define RECEIVE_MS 10u

static_assert(sizeof(void *) == sizeof(jlong), "a context of Java must fit into a pointer");

static void *at(jlong address) {
    return (void *)(uintptr_t)address;
}

// ---------------------------------------------------------------- completions of a polled agent

struct recipient {
    JNIEnv *env;
    jobject agent;
};

static jmethodID deliver_method;
// Empty while a collected agent is freed. A handler may drive another agent, so drivers restore it.
static _Thread_local struct recipient recipient;

static void deliver(void *context, const struct conclave_completion *completion) {
    JNIEnv *env = recipient.env;
    if (!env || (*env)->ExceptionCheck(env)) return;
    (*env)->CallVoidMethod(env, recipient.agent, deliver_method, (jlong)(uintptr_t)completion);
}

static jint java_poll(JNIEnv *env, jobject self, jlong agent, jint wait_ms) {
    const struct recipient outer = recipient;
    recipient = (struct recipient){env, self};
    enum conclave_status status = conclave_agent_poll(at(agent), (uint32_t)wait_ms);
    recipient = outer;
    return (jint)status;
}

static void java_close(JNIEnv *env, jobject self, jlong agent) {
    const struct recipient outer = recipient;
    recipient = (struct recipient){env, self};
    conclave_agent_close(at(agent));
    recipient = outer;
}

// ---------------------------------------------------------------- the agent

static jint java_open(JNIEnv *env, jclass type, jlong frame) {
    return (jint)frame_open(at(frame), deliver);
}

static void java_free(JNIEnv *env, jclass type, jlong agent) {
    conclave_agent_free(at(agent));
}

static jint java_start(JNIEnv *env, jobject self, jlong agent, jlong frame) {
    return (jint)frame_start(at(frame), at(agent), conclave_agent_start);
}

static enum conclave_status start_and_receive(conclave_agent_t *agent,
                                              const struct conclave_agent_call *call,
                                              struct conclave_receipt *receipt) {
    return conclave_agent_run(agent, call, RECEIVE_MS, receipt, NULL);
}

static jint java_run(JNIEnv *env, jobject self, jlong agent, jlong frame) {
    return (jint)frame_start(at(frame), at(agent), start_and_receive);
}

static jint java_reuse(JNIEnv *env, jobject self, jlong agent, jlong frame) {
    return (jint)frame_start(at(frame), at(agent), conclave_agent_reuse);
}

static jint java_end(JNIEnv *env, jobject self, jlong agent, jlong item) {
    return (jint)conclave_agent_end(at(agent), (uint64_t)item);
}

static jint java_check(JNIEnv *env, jobject self, jlong agent, jlong item) {
    return (jint)conclave_agent_check(at(agent), (uint64_t)item);
}

static jlong java_token(JNIEnv *env, jobject self, jlong agent, jlong item) {
    return (jlong)conclave_agent_token(at(agent), (uint64_t)item);
}

static jlong java_remaining_ms(JNIEnv *env, jobject self, jlong agent, jlong item) {
    return (jlong)conclave_agent_remaining_ms(at(agent), (uint64_t)item);
}

static void java_give_back(JNIEnv *env, jobject self, jlong agent, jlong item) {
    conclave_agent_give_back(at(agent), (uint64_t)item);
}

static void java_read(JNIEnv *env, jobject self, jlong agent, jlong item, jlong bytes) {
    conclave_agent_read(at(agent), (uint64_t)item, (size_t)bytes);
}

static void java_alive(JNIEnv *env, jobject self, jlong agent) {
    conclave_agent_alive(at(agent));
}

static jlong java_take(JNIEnv *env, jobject self, jlong agent) {
    return (jlong)(uintptr_t)conclave_agent_take(at(agent), CONCLAVE_WAIT_FOREVER);
}

static void java_batch(JNIEnv *env, jobject self, jlong agent, jboolean begins) {
    conclave_agent_batch(at(agent), begins);
}

static jint java_descriptor(JNIEnv *env, jobject self, jlong agent, jint group) {
    return conclave_agent_fd(at(agent), (uint32_t)group);
}

static jint java_timeout_ms(JNIEnv *env, jobject self, jlong agent) {
    return conclave_agent_timeout_ms(at(agent));
}

static jlong java_counter(JNIEnv *env, jobject self, jlong agent, jint index) {
    return (jlong)conclave_agent_counter(at(agent), (uint32_t)index);
}

static void java_copy(JNIEnv *env, jclass type, jlong completion, jlong frame, jint capacity) {
    frame_answer(at(frame), (size_t)capacity, at(completion));
}

static jlong java_address_of(JNIEnv *env, jclass type, jobject buffer) {
    return (jlong)(uintptr_t)(*env)->GetDirectBufferAddress(env, buffer);
}

// ---------------------------------------------------------------- waiters

static jlong java_new_waiter(JNIEnv *env, jclass type) {
    return (jlong)(uintptr_t)waiter_new();
}

static void java_free_waiter(JNIEnv *env, jclass type, jlong waiter) {
    waiter_free(at(waiter));
}

static void java_wake(JNIEnv *env, jclass type, jlong waiter) {
    waiter_wake(at(waiter));
}

static void java_await(JNIEnv *env, jclass type, jlong waiter) {
    waiter_await(at(waiter));
}

static jobject java_answer_of(JNIEnv *env, jclass type, jlong waiter) {
    uint64_t *answer = waiter_answer(at(waiter));
    return answer ? (*env)->NewDirectByteBuffer(env, answer, (jlong)answer[ANSWER_SIZE]) : NULL;
}

// ---------------------------------------------------------------- texts

static jbyteArray array_of(JNIEnv *env, const char *text) {
    jsize length = text ? (jsize)strlen(text) : 0;
    jbyteArray array = text ? (*env)->NewByteArray(env, length) : NULL;
    if (array) (*env)->SetByteArrayRegion(env, array, 0, length, (const jbyte *)text);
    return array;
}

static jint java_failure_of(JNIEnv *env, jclass type, jint status) {
    return (jint)conclave_failure_of((enum conclave_status)status);
}

static jbyteArray java_message(JNIEnv *env, jclass type, jint status, jlong reason) {
    char message[CONCLAVE_MESSAGE_BYTES];
    conclave_failure_message((enum conclave_status)status, at(reason), message);
    return array_of(env, message);
}

static jbyteArray java_status_name(JNIEnv *env, jclass type, jint status) {
    return array_of(env, conclave_status_name((enum conclave_status)status));
}

static jbyteArray java_counter_name(JNIEnv *env, jclass type, jint index) {
    return array_of(env, conclave_client_counter_name((uint32_t)index));
}

static jbyteArray java_version(JNIEnv *env, jclass type) {
    return array_of(env, conclave_version());
}

static jbyteArray java_built_for(JNIEnv *env, jclass type) {
    return array_of(env, CONCLAVE_VERSION);
}

// ---------------------------------------------------------------- loading

static const JNINativeMethod methods[] = {
    {"open", "(J)I", java_open},
    {"close", "(J)V", java_close},
    {"free", "(J)V", java_free},
    {"start", "(JJ)I", java_start},
    {"run", "(JJ)I", java_run},
    {"reuse", "(JJ)I", java_reuse},
    {"end", "(JJ)I", java_end},
    {"check", "(JJ)I", java_check},
    {"token", "(JJ)J", java_token},
    {"remainingMs", "(JJ)J", java_remaining_ms},
    {"giveBack", "(JJ)V", java_give_back},
    {"read", "(JJJ)V", java_read},
    {"alive", "(J)V", java_alive},
    {"take", "(J)J", java_take},
    {"poll", "(JI)I", java_poll},
    {"batch", "(JZ)V", java_batch},
    {"descriptor", "(JI)I", java_descriptor},
    {"timeoutMs", "(J)I", java_timeout_ms},
    {"counter", "(JI)J", java_counter},
    {"copy", "(JJI)V", java_copy},
    {"addressOf", "(Ljava/nio/ByteBuffer;)J", java_address_of},
    {"newWaiter", "()J", java_new_waiter},
    {"freeWaiter", "(J)V", java_free_waiter},
    {"wake", "(J)V", java_wake},
    {"await", "(J)V", java_await},
    {"answerOf", "(J)Ljava/nio/ByteBuffer;", java_answer_of},
    {"failureOf", "(I)I", java_failure_of},
    {"message", "(IJ)[B", java_message},
    {"statusName", "(I)[B", java_status_name},
    {"counterName", "(I)[B", java_counter_name},
    {"version", "()[B", java_version},
    {"builtFor", "()[B", java_built_for},
};

void conclave_private_keep_code(void); // client/library/handle.h

jint JNI_OnLoad(JavaVM *vm, void *reserved) {
    conclave_private_keep_code(); // NativeLibrary deletes the file, which revoke_on_exit needs
    JNIEnv *env = NULL;
    if ((*vm)->GetEnv(vm, (void **)&env, JNI_VERSION_10) != JNI_OK) return JNI_ERR;
    jclass type = (*env)->FindClass(env, "conclave/Agent");
    if (!type) return JNI_ERR;
    deliver_method = (*env)->GetMethodID(env, type, "deliver", "(J)V");
    if (!deliver_method) return JNI_ERR;
    jint count = sizeof methods / sizeof *methods;
    return (*env)->RegisterNatives(env, type, methods, count) == JNI_OK ? JNI_VERSION_10 : JNI_ERR;
}
