// Overwrites blocks of a file without a name, each with a sync, as the log does. First with
// blocking calls, which are the floor. Then through the ring, on the CPU of the wal stage and with
// its idle policy.
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "disk.h"
#include "iops_limit.h"
#include "run.h"

#define BLOCK_BYTES 4096u
#define FILE_BYTES  MIB
#define WRITES_MAX  (1u << 18)
#define PREPARE_NS  (2 * SECOND_NS) // for the log of the temporary node

struct disk_writer {
    struct disk *disk;
    struct samples times;
    uint64_t duration_ns, until_ns; // 0: the first write has not ended
    uint64_t submitted_ns;          // 0: no write is in flight
    int32_t result;                 // of the last write
    struct iops_limit limit;
    atomic_bool has_ended;
    _Alignas(BLOCK_BYTES) uint8_t block[BLOCK_BYTES];
};

static uint64_t next_offset(const struct disk_writer *writer) {
    return (uint64_t)writer->times.count * BLOCK_BYTES % FILE_BYTES;
}

// The first write sets up the ring, and does not count. False: this was the last one.
static bool record_write_time(struct disk_writer *writer, int32_t result) {
    uint64_t now_ns = node_clock_ns();
    writer->result = result;
    if (writer->until_ns == 0) {
        writer->until_ns = now_ns + writer->duration_ns;
        return result == BLOCK_BYTES;
    }
    return result == BLOCK_BYTES && samples_add(&writer->times, now_ns - writer->submitted_ns) &&
           now_ns < writer->until_ns;
}

static uint32_t poll_writer(void *context, uint64_t now_ns) {
    struct disk_writer *writer = context;
    struct disk *disk = writer->disk;
    struct disk_completion completion;
    if (writer->has_ended) return 0;
    bool submits = writer->submitted_ns == 0;
    if (submits) {
        iops_limit_begin(&writer->limit, now_ns);
        writer->submitted_ns = node_clock_ns();
        (void)disk->ops->submit_write(disk, 0, next_offset(writer), writer->block, BLOCK_BYTES, 0);
    }
    iops_limit_poll(&writer->limit, now_ns);
    if (disk->ops->poll(disk, &completion, 1) == 0) return submits;
    iops_limit_end(&writer->limit, now_ns);
    writer->has_ended = !record_write_time(writer, completion.result);
    writer->submitted_ns = 0;
    return 1;
}

static int writer_fd(void *context) {
    struct disk *disk = ((struct disk_writer *)context)->disk;
    return disk->ops->wait_fd(disk);
}

static bool writer_waits(void *context) {
    return disk_uring_is_busy(((struct disk_writer *)context)->disk);
}

static struct spread write_blocking(const struct qualify_run *run, struct disk_writer *writer) {
    struct disk *disk = writer->disk;
    do writer->submitted_ns = node_clock_ns();
    while (record_write_time(writer, disk->ops->write(disk, 0, next_offset(writer), writer->block,
                                                      BLOCK_BYTES)) &&
           !run->stops);
    writer->submitted_ns = 0;
    return samples_spread(&writer->times);
}

static struct spread write_as_stage(struct qualify_run *run, struct disk_writer *writer) {
    const struct topology_stage stage = {.name = "wal",
                                         .context = writer,
                                         .poll = poll_writer,
                                         .wait_fd = writer_fd,
                                         .waits_for_disk = writer_waits};
    int cpu = run_cpu(&run->first.topology.wal);
    char error[256];
    writer->times.count = 0;
    writer->until_ns = 0;
    writer->limit = (struct iops_limit){};
    (void)writer->disk->ops->register_buffers(writer->disk, (void *[]){writer->block},
                                              (uint32_t[]){BLOCK_BYTES}, 1);
    struct topology *topology = run_start_stages(run, &stage, &cpu, 1, false, error);
    if (topology == NULL) run_fail(run, error);
    while (topology != NULL && !writer->has_ended && run_pause(run, UINT64_MAX)) continue;
    run_stop_stages(&topology);
    uint64_t budget = iops_limit_budget(&writer->limit);
    run->results.write_budget = budget != 0 ? max_u64(budget, WRITE_BUDGET_MIN) : 0;
    return samples_spread(&writer->times);
}

static uint64_t missing_log_bytes(const struct config *config) {
    static struct config group;
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < config->groups; i++) {
        config_of_group(config, i, &group);
        for (uint32_t k = 0; k < group.node.segment_count; k++) {
            char path[CONFIG_DATA_DIR_BYTES + 32];
            struct stat file;
            (void)snprintf(path, sizeof path, "%s/wal-%02u.seg", group.data_dir, k);
            uint64_t has_bytes = stat(path, &file) == 0 ? (uint64_t)file.st_size : 0;
            bytes += group.node.segment_bytes - min_u64(has_bytes, group.node.segment_bytes);
        }
    }
    return bytes;
}

static void read_free_space(const struct qualify_run *run, struct disk_results *results) {
    struct statvfs space;
    if (statvfs(run->directory, &space) != 0 || space.f_blocks == 0) return;
    results->knows_space = true;
    results->free_bytes = (uint64_t)space.f_bavail * space.f_frsize;
    results->log_bytes = missing_log_bytes(&run->config);
}

// The temporary node must start soon, and must not fill a disk that others use.
static uint64_t log_room_bytes(const struct disk_results *results, uint64_t file_ns) {
    uint64_t bytes = PREPARE_NS * FILE_BYTES / max_u64(file_ns, 1);
    return results->knows_space ? min_u64(bytes, results->free_bytes / 2) : bytes;
}

static void write_both_ways(struct qualify_run *run, struct disk_writer *writer,
                            uint64_t duration_ns) {
    struct disk_results *results = &run->results.is.disk;
    char error[256];
    bool created;
    uint64_t began_ns = node_clock_ns();
    writer->result = writer->disk->ops->open(writer->disk, 0, "probe", FILE_BYTES, &created);
    run->log_room_bytes = log_room_bytes(results, node_clock_ns() - began_ns);
    writer->duration_ns = duration_ns / 2;
    if (writer->result == 0) results->plain = write_blocking(run, writer);
    if (writer->result == BLOCK_BYTES && !run->stops) results->ring = write_as_stage(run, writer);
    if (writer->result == BLOCK_BYTES) return;
    (void)snprintf(error, sizeof error, "cannot write in %.150s: %s", run->directory,
                   writer->result < 0 ? strerror(-writer->result) : "the write was cut short");
    run_fail(run, disk_uring_lacks_threads(writer->disk) ? DISK_LACKS_THREADS_TEXT : error);
}

void measure_disk(struct qualify_run *run) {
    static struct disk_writer writer; // the kernel may still read its block after a signal
    char error[256] = "not enough memory to measure the disk";
    uint64_t duration_ns = run_begin_step(run, STEP_DISK, 3);
    memset(writer.block, 0xc1, sizeof writer.block);
    struct disk_findings findings = disk_examine(run->directory);
    run->results.is.disk.in_memory = findings.weakness == DISK_IN_MEMORY;
    // Such a file cannot outlive a crash, so these two keep it out of their logs.
    run->results.is.disk.skips_syncs =
        strcmp(findings.file_system, "Btrfs") == 0 || strcmp(findings.file_system, "ZFS") == 0;
    read_free_space(run, &run->results.is.disk);
    if (samples_open(&writer.times, WRITES_MAX))
        writer.disk = disk_uring_open_nameless(run->directory, error);
    if (writer.disk == NULL) {
        run_fail(run, error);
    } else {
        if (run->config.submit == CONFIG_SUBMIT_WORKER) disk_uring_use_workers(writer.disk);
        write_both_ways(run, &writer, duration_ns);
        writer.disk->ops->close(writer.disk);
    }
    samples_close(&writer.times);
    run_finish_step(run, STEP_DISK);
}
