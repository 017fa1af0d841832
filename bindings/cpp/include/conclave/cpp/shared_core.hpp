// The threads of a Client, beside that of the library. The *dispatcher* takes completions from the
// agent, and runs no code of the program. It fills the inboxes of watches, starts a thread for each
// callback of Hold::when_lost(), and passes the rest to the *callback thread*.
#ifndef CONCLAVE_CPP_SHARED_CORE_HPP
#define CONCLAVE_CPP_SHARED_CORE_HPP

#include <pthread.h>

#include <csignal>
#include <forward_list>
#include <list>

#include "core.hpp"
#include "values.hpp"

namespace Conclave::detail {

// A completion with copies of all that the listeners read.
class SavedCompletion {
  public:
    explicit SavedCompletion(const OwnAnswer &answer) : completion_(answer.completion(result_)) {}
    explicit SavedCompletion(const conclave_completion &completion) : completion_(completion) {
        if (completion.result) completion_.result = save(*completion.result);
        if (completion.event) completion_.event = save(*completion.event);
    }
    SavedCompletion(const SavedCompletion &) = delete;
    SavedCompletion &operator=(const SavedCompletion &) = delete;

    const conclave_completion &get() const noexcept { return completion_; }

  private:
    const char *save(const void *data, std::size_t length) {
        return data ? texts_.emplace_front(view_of(data, length)).c_str() : nullptr;
    }
    const char *save(const char *text) {
        return text ? texts_.emplace_front(text).c_str() : nullptr;
    }

    const conclave_event *save(const conclave_event &event) {
        event_ = event;
        event_.name = save(event.name, event.name_length);
        event_.value = save(event.value, event.value_length);
        return &event_;
    }

    const conclave_result *save(const conclave_result &result) {
        result_ = result;
        result_.name = save(result.name);
        result_.reason = save(result.reason);
        result_.value = save(result.value, result.value_length);
        if (result.entries) entries_.assign(result.entries, result.entries + result.listed);
        for (conclave_entry &entry : entries_) {
            entry.name = save(entry.name, entry.name_length);
            entry.value = save(entry.value, entry.value_length);
        }
        if (result.results) actions_.assign(result.results, result.results + result.listed);
        for (conclave_txn_result &action : actions_)
            action.value = save(action.value, action.value_length);
        result_.entries = entries_.data();
        result_.results = actions_.data();
        return &result_;
    }

    conclave_result result_{};
    conclave_event event_{};
    conclave_completion completion_;
    std::vector<conclave_entry> entries_;
    std::vector<conclave_txn_result> actions_;
    std::forward_list<std::string> texts_;
};

class SharedCore final : public Core {
  public:
    SharedCore() noexcept : Core(true) {}

    static Result<std::shared_ptr<Core>> make(const ClientOptions &options) {
        auto core = std::make_shared<SharedCore>();
        if (auto opened = core->open(options, {}); !opened) return opened.error();
        static const char no_thread[] = "The client can't start a thread.";
        if (!core->spawn(core->dispatcher_, [](SharedCore &self) { self.dispatch(); }))
            return Error(CONCLAVE_SYSTEM, no_thread);
        if (core->spawn(core->callback_thread_, [](SharedCore &self) { self.call_back(); }))
            return std::shared_ptr<Core>(std::move(core));
        core->close();
        (void)pthread_join(core->dispatcher_, nullptr);
        return Error(CONCLAVE_SYSTEM, no_thread);
    }

    void close() noexcept override { conclave_agent_close(agent()); }

    void finish() noexcept override {
        if (has_lost_threads()) return;
        close();
        (void)pthread_join(dispatcher_, nullptr);
        if (pthread_equal(callback_thread_, pthread_self()) || is_inside_notice())
            (void)pthread_detach(callback_thread_);
        else
            (void)pthread_join(callback_thread_, nullptr);
    }

    bool may_block() const noexcept override { return true; }

    // The library's thread will write to this thread's stack, so the wait must not be cancelled.
    void await(sem_t &answered) noexcept override {
        int before = 0;
        (void)pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &before);
        while (sem_wait(&answered) != 0) continue;
        (void)pthread_setcancelstate(before, &before);
    }

  private:
    // Not std::thread, whose failure is an exception. The thread shares the core, and leaves
    // signals to the threads of the program.
    template <class Work> bool spawn(pthread_t &thread, Work work) {
        using Task = std::pair<std::shared_ptr<Core>, Work>;
        auto *share = new Task(shared_from_this(), work);
        auto begin = [](void *context) -> void * {
            std::unique_ptr<Task> task(static_cast<Task *>(context));
            task->second(static_cast<SharedCore &>(*task->first));
            return nullptr;
        };
        sigset_t blocked, before;
        (void)sigfillset(&blocked);
        for (int fault : {SIGSEGV, SIGBUS, SIGFPE, SIGILL}) (void)sigdelset(&blocked, fault);
        (void)pthread_sigmask(SIG_BLOCK, &blocked, &before);
        bool runs = pthread_create(&thread, nullptr, begin, share) == 0;
        (void)pthread_sigmask(SIG_SETMASK, &before, nullptr);
        if (!runs) delete share;
        return runs;
    }

    void dispatch() {
        for (bool is_open = true; is_open;) {
            const conclave_completion *next = conclave_agent_take(agent(), CONCLAVE_WAIT_FOREVER);
            if (!next) continue;
            is_open = next->kind != CONCLAVE_COMPLETION_POST; // only the close posts
            bool is_passed = false;
            while (!has_memory_for([&] { is_passed = pass_on(*next); }) || !is_passed)
                wait_for_memory();
        }
    }

    // If memory or a thread is lacking, nothing has changed, so the dispatcher can try again.
    bool pass_on(const conclave_completion &next) {
        auto lock = guard();
        has_ended_ = next.kind == CONCLAVE_COMPLETION_POST;
        if (Listeners::Slot *inbox = listeners().find(Topic::Inbox, next.item)) {
            inbox->listener(*this, next);
        } else if (listeners().find(topic_of(next), next.item)) {
            if (topic_of(next) == Topic::Loss) return start_loss_thread(next);
            due_.emplace_back(next);
        }
        bool wakes = has_ended_ || !due_.empty();
        lock.unlock();
        if (wakes) has_work_.notify_one();
        return true;
    }

    // The caller has the mutex. A loss points to nothing, so a plain copy stays valid.
    bool start_loss_thread(const conclave_completion &loss) {
        auto tell = [loss](SharedCore &self) {
            self.deliver(loss);
            auto lock = self.guard();
            if (--self.loss_threads_ == 0) self.has_work_.notify_one();
        };
        pthread_t thread;
        if (!spawn(thread, tell)) return false;
        (void)pthread_detach(thread);
        loss_threads_++;
        return true;
    }

    void call_back() {
        for (;;) {
            std::list<SavedCompletion> batch;
            {
                auto lock = guard();
                has_work_.wait(lock, [&] { return has_ended_ || !due_.empty(); });
                batch.swap(due_);
            }
            if (batch.empty()) break;
            for (; !batch.empty(); batch.pop_front()) deliver(batch.front().get());
        }
        if (auto lock = guard()) has_work_.wait(lock, [&] { return loss_threads_ == 0; });
        drop_listeners();
    }

    void defer(const OwnAnswer &answer) override {
        due_.emplace_back(answer);
        has_work_.notify_one();
    }

    pthread_t dispatcher_{}, callback_thread_{};
    std::list<SavedCompletion> due_; // the mutex guards these four
    bool has_ended_ = false;
    std::size_t loss_threads_ = 0;
    std::condition_variable has_work_;
};

} // namespace Conclave::detail

#endif
