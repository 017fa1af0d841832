// conclave member: lists and changes the members of a running cluster. A change only sets a goal, which
// the cluster reaches by itself. So these subcommands can be repeated or interrupted at any time.
// They succeed only when the goal is reached, because a script's next step may destroy a node.
#include <unistd.h>

#include "survey.h"

#define POLL_US        50000
#define STALL_MS       30000 // without --wait: the limit, not counting while a node catches up
#define TELL_MS        2000  // if all nodes run, a small cluster needs much less
#define TRIES_MAX      5     // while other changes get in between
#define WAITS_BYTES    80
#define WAITS_START    "the node to start"
#define WAITS_CATCH_UP "the node to catch up"
#define WAITS_MOVE     "the node to leave its old address"

struct member_listing { // of all groups
    uint32_t groups;
    struct conclave_members group[CONCLAVE_GROUPS_MAX];
    struct conclave_ranks ranks[CONCLAVE_GROUPS_MAX];
};

// In the Byzantine mode, the nodes refuse the question for members, but their reports have them.
static enum exit_status list_voters(struct cli *cli, struct member_listing *listing) {
    static struct survey survey;
    cli_close(cli);
    enum exit_status status = survey_begin(&survey, cli);
    if (status == EXIT_DONE) status = fanout_reached(cli, &survey.fanouts);
    if (status == EXIT_DONE) survey_reports(&survey);
    listing->groups = 1;
    if (status == EXIT_DONE && !survey_voters(&survey, listing->group))
        status = fail_with(EXIT_REFUSED, "refused",
                           "No node tells its members: the cluster has not started yet, or "
                           "does not accept this identity. See 'conclave status'.");
    survey_end(&survey);
    return status;
}

static enum exit_status list_groups(struct cli *cli, struct member_listing *listing) {
    cli_close(cli);
    cli->one_group = cli->group != NULL;
    enum exit_status opened = cli_open(cli);
    if (opened != EXIT_DONE) return opened;
    if (cli_is_byzantine(cli)) return list_voters(cli, listing);
    listing->groups = 0;
    do {
        uint32_t g = listing->groups++;
        enum conclave_status status = conclave_member_list(cli->handle, &listing->group[g]);
        if (status == CONCLAVE_OK) status = conclave_member_ranks(cli->handle, &listing->ranks[g]);
        if (status != CONCLAVE_OK) return cli_admin_failed(cli, "The list of members", status);
    } while (cli_next_group(cli));
    return EXIT_DONE;
}

static const struct conclave_member *find_member(const struct conclave_members *members,
                                                 uint16_t id) {
    for (uint32_t i = 0; i < members->count; i++)
        if (members->list[i].id == id) return &members->list[i];
    return NULL;
}

static const char *waits_to_work(const struct conclave_member *member) {
    if (member->state == CONCLAVE_MEMBER_SILENT) return WAITS_START;
    return member->state == CONCLAVE_MEMBER_CATCHES_UP ? WAITS_CATCH_UP : NULL;
}

// What keeps the member from its goal. NULL: it has reached it.
static const char *waits_for(const struct conclave_members *members,
                             const struct conclave_member *member, char text[WAITS_BYTES]) {
    const struct conclave_member *successor = find_member(members, member->successor);
    bool successor_works = successor && successor->state != CONCLAVE_MEMBER_SILENT &&
                           successor->state != CONCLAVE_MEMBER_CATCHES_UP;
    if (member->goal == CONCLAVE_GOAL_GONE && successor && !(successor->votes && successor_works)) {
        (void)snprintf(text, WAITS_BYTES, "node %u to %s", successor->id,
                       successor->votes ? "work" : "vote");
        return text;
    }
    if (member->goal == CONCLAVE_GOAL_GONE) return "a working majority without it";
    if (member->goal == CONCLAVE_GOAL_LEARNER || member->votes) return NULL;
    return waits_to_work(member) ?: "a working majority with it";
}

// ---------------------------------------------------------------- list

static const struct column columns[] = {{"node", "NODE", COLUMN_NUMBER, true},
                                        {"address", "ADDRESS", COLUMN_TEXT, false},
                                        {"role", "ROLE", COLUMN_TEXT, false},
                                        {"goal", "GOAL", COLUMN_TEXT, false},
                                        {"state", "STATE", COLUMN_TEXT, false},
                                        {"behind", "BEHIND", COLUMN_NUMBER, false},
                                        {"waits_for", "WAITS FOR", COLUMN_TEXT, false},
                                        {"group", "GROUP", COLUMN_NUMBER, false, true, true},
                                        {"rank", "RANK", COLUMN_NUMBER, false, true, true},
                                        {NULL, NULL, COLUMN_TEXT, false}};
enum { NODE, ADDRESS, ROLE, GOAL, STATE, BEHIND, WAITS_FOR, GROUP, RANK };

static void add_member(struct cell *cells, const struct conclave_members *members,
                       const struct conclave_member *member) {
    static const char *const goals[] = {"", "voter", "learner", "gone"};
    static const char *const states[] = {"works", "leads", "silent", "catches_up", "accused"};
    static_assert(sizeof states / sizeof *states == WIRE_PROGRESS_LIES + 1, "a word for each");
    char text[WAITS_BYTES];
    const char *waits = waits_for(members, member, text);
    if (!waits && member->at_old_address) waits = WAITS_MOVE;
    cell_number(&cells[NODE], member->id);
    if (member->address[0]) cell_text(&cells[ADDRESS], member->address);
    cell_text(&cells[ROLE], member->votes ? "voter" : "learner");
    cell_text(&cells[GOAL], goals[member->goal]);
    cell_text(&cells[STATE],
              (unsigned)member->state <= WIRE_PROGRESS_LIES ? states[member->state] : "unknown");
    if (member->state == CONCLAVE_MEMBER_SILENT) cells[STATE].colour = COLOUR_BAD;
    cell_number(&cells[BEHIND], member->behind);
    if (waits) cell_text(&cells[WAITS_FOR], waits);
}

static void add_rank(struct cell *cells, const struct conclave_ranks *ranks, uint16_t id) {
    char text[WAITS_BYTES];
    for (const struct conclave_rank *rank = ranks->list; rank < ranks->list + ranks->count;
         rank++) {
        if (rank->id != id) continue;
        cell_number(&cells[RANK], rank->rank);
        (void)snprintf(text, sizeof text, "%s (to lead)", rank->waits_for);
        if (rank->waits_for[0] && !cells[WAITS_FOR].present) cell_text(&cells[WAITS_FOR], text);
    }
}

static void print_listing(const struct member_listing *listing) {
    struct records records;
    records_begin(&records, columns);
    for (uint32_t g = 0; g < listing->groups; g++) {
        for (uint32_t i = 0; i < listing->group[g].count; i++) {
            struct cell *cells = records_add(&records);
            add_member(cells, &listing->group[g], &listing->group[g].list[i]);
            add_rank(cells, &listing->ranks[g], listing->group[g].list[i].id);
            if (listing->groups > 1) cell_number(&cells[GROUP], g);
        }
    }
    cli_print(&records, json_object(), "members");
}

static int run_list(struct cli *cli, const struct words *words) {
    static struct member_listing listing;
    enum exit_status status = list_groups(cli, &listing);
    if (status == EXIT_DONE) print_listing(&listing);
    return (int)status;
}

// ---------------------------------------------------------------- changes

#define NO_ACTION ((enum conclave_member_action)0)

struct member_options {
    struct conclave_member_request change; // without an action: it sets the rank
    uint32_t rank;
    const char *with;
    uint64_t wait_ms; // 0: not given
    bool no_wait;
};

// Reads "ID", or "ID@HOST:PORT" if `address` is not NULL. False: an error was printed.
static bool parse_node(const char *text, uint16_t *id, const char **address) {
    const char *at = address ? strchr(text, '@') : NULL;
    char digits[32];
    uint64_t number;
    if (address && !at)
        return usage_refuse("'%s' is not a node: write ID@HOST:PORT, for example 4@10.0.0.4:7100.",
                            text);
    (void)snprintf(digits, sizeof digits, "%.*s", (int)(at ? (size_t)(at - text) : strlen(text)),
                   text);
    if (!parse_number("ID", digits, 1, UINT16_MAX, &number)) return false;
    *id = (uint16_t)number;
    if (address) *address = at + 1;
    return true;
}

static bool parse_rank(const char *text, uint32_t *rank) {
    static_assert(CONCLAVE_RANK_MAX == 9, "a rank has one digit");
    if (strcmp(text, "none") == 0) return true;
    if (text[0] < '1' || text[0] > '9' || text[1] != 0)
        return usage_refuse("'%s' is not a rank: write 1 (the best) to 9, or none.", text);
    *rank = (uint32_t)(text[0] - '0');
    return true;
}

static bool parse_words(struct member_options *request, const struct words *words) {
    struct conclave_member_request *change = &request->change;
    if (request->no_wait && request->wait_ms)
        return usage_refuse("--wait and --no-wait cannot be combined: choose one.");
    if (change->action == NO_ACTION && !parse_rank(words->word[1], &request->rank)) return false;
    if (change->action == CONCLAVE_MEMBER_MOVE) change->address = words->word[1];
    if (change->action != CONCLAVE_MEMBER_REPLACE)
        return parse_node(words->word[0], &change->id,
                          change->action == CONCLAVE_MEMBER_ADD ? &change->address : NULL);
    if (!request->with)
        return usage_refuse("--with ID@HOST:PORT is missing: the node that takes its place.");
    return parse_node(words->word[0], &change->old, NULL) &&
           parse_node(request->with, &change->id, &change->address);
}

// With the version, a copy of the request that the network delays can't undo a later change.
static enum exit_status send_change(struct cli *cli, struct member_options *request) {
    struct conclave_member_request *change = &request->change;
    enum conclave_status status = CONCLAVE_CONFLICT;
    char error[CONCLAVE_ERROR_BYTES] = "";
    for (int i = 0; i < TRIES_MAX && status == CONCLAVE_CONFLICT; i++) {
        struct conclave_members members;
        status = conclave_member_list(cli->handle, &members);
        if (status != CONCLAVE_OK) return cli_admin_failed(cli, "The change of members", status);
        change->version = members.version;
        struct conclave_member_request sent = *change;
        struct address_choice choice = {0};
        if (change->address) choice = address_for_member(cli, change->address, &members);
        if (choice.late) return EXIT_USAGE;
        sent.address = address_chosen(&choice);
        status =
            sent.action != NO_ACTION
                ? conclave_member_change(cli->handle, &sent, error)
                : conclave_member_rank(cli->handle, sent.id, request->rank, sent.version, error);
    }
    if (status == CONCLAVE_OK) return EXIT_DONE;
    if (status == CONCLAVE_TIMEOUT || status == CONCLAVE_BUSY)
        return fail_with(EXIT_UNSURE, "unknown",
                         "No final answer came in time, so the change may or may not happen: "
                         "repeat the command.");
    if (!error[0]) return cli_admin_failed(cli, "The change of members", status);
    return fail_with(exit_status_of(status), conclave_status_name(status), "%s", error);
}

// Does this table have the goal that the change has set?
static bool has_goal(const struct conclave_members *members,
                     const struct conclave_member_request *change) {
    const struct conclave_member *member = find_member(members, change->id);
    const struct conclave_member *old = find_member(members, change->old);
    if (change->action == CONCLAVE_MEMBER_REMOVE)
        return !member || member->goal == CONCLAVE_GOAL_GONE;
    if (change->action == CONCLAVE_MEMBER_MOVE || change->action == NO_ACTION) return member;
    if (!member || (old && old->goal != CONCLAVE_GOAL_GONE)) return false;
    return member->goal == CONCLAVE_GOAL_VOTER ||
           (member->goal == CONCLAVE_GOAL_LEARNER && change->action != CONCLAVE_MEMBER_PROMOTE);
}

// change->version is that of the table before the change.
static bool is_cancelled(const struct member_listing *listing,
                         const struct conclave_member_request *change) {
    return change->action != CONCLAVE_MEMBER_LEAD && listing->group[0].version > change->version &&
           !has_goal(&listing->group[0], change);
}

static const char *group_waits_for(const struct conclave_members *members,
                                   const struct conclave_member_request *change,
                                   char text[WAITS_BYTES]) {
    const struct conclave_member *member = find_member(members, change->id);
    bool moves = change->action == CONCLAVE_MEMBER_MOVE;
    if (!has_goal(members, change)) return "the leader";
    if (!member || change->action == NO_ACTION) return NULL;
    if (moves && member->at_old_address) return WAITS_MOVE;
    const char *waits = waits_for(members, member, text);
    if (moves && member->goal == CONCLAVE_GOAL_GONE) waits = NULL;
    // A learner has its role at once, and a moved node its address, even if it has never run there.
    if (!waits && (moves || !member->votes)) waits = waits_to_work(member);
    for (uint32_t i = 0; i < members->count && !waits && change->old != 0; i++) {
        const struct conclave_member *old = &members->list[i];
        if (old->id == change->old || old->successor == change->id)
            waits = waits_for(members, old, text);
    }
    return waits;
}

// What this change still waits for, in any group. NULL: nothing.
static const char *change_waits_for(const struct member_listing *listing,
                                    const struct conclave_member_request *change,
                                    char text[WAITS_BYTES]) {
    if (change->action == CONCLAVE_MEMBER_LEAD) return NULL; // the new leader has answered it
    for (const struct conclave_members *members = listing->group;
         members < listing->group + listing->groups; members++) {
        if (members->version < listing->group[0].version ||
            members->count != listing->group[0].count)
            return "the other groups";
        const char *waits = group_waits_for(members, change, text);
        if (waits) return waits;
    }
    return NULL;
}

// The leader cannot tell a node that is down from one whose keys it refuses.
static const char *advice_for(const struct cli *cli, const char *waits) {
    if (strcmp(waits, WAITS_START) != 0 || !network_has_credentials(&cli->network)) return "";
    return " If you have started it, see its log. It may have ended, or have a wrong secret or "
           "certificate: 'conclave cluster extend' makes the right ones.";
}

static void tell_unfinished(const struct cli *cli, const struct member_options *request,
                            const char *waits) {
    bool may_start_later = !request->no_wait && strcmp(waits, WAITS_START) == 0;
    if (request->no_wait && output_manner.format == OUTPUT_JSON) return;
    (void)fflush(stdout);
    output_error(
        "wait_timeout",
        "The cluster has stored the change, and completes it by itself. It waits for %s.%s%s%s",
        waits, advice_for(cli, waits),
        request->no_wait ? "" : " To wait longer, repeat the command.",
        may_start_later ? " If your script starts the node only afterwards, add --no-wait." : "");
}

// Returns when the change is complete or cancelled, or when the time is over. *waits is NULL only
// if it is complete.
static enum exit_status follow_change(struct cli *cli, const struct member_options *request,
                                      struct member_listing *listing, const char **waits) {
    static char text[WAITS_BYTES];
    char told[WAITS_BYTES] = "";
    uint64_t began_ms = loop_now_ms(), until_ms = began_ms + (request->wait_ms ?: STALL_MS);
    for (;; (void)usleep(POLL_US)) {
        if (list_groups(cli, listing) != EXIT_DONE)
            return fail_with(EXIT_UNSURE, "unknown",
                             "The cluster has stored the change, and completes it by itself.");
        if (is_cancelled(listing, &request->change))
            return fail_with(
                EXIT_REFUSED, "cancelled",
                "Another command has cancelled this change: see conclave member list.");
        *waits = change_waits_for(listing, &request->change, text);
        uint64_t now_ms = loop_now_ms();
        if (!*waits || request->no_wait) return EXIT_DONE;
        if (!request->wait_ms && strcmp(*waits, WAITS_CATCH_UP) == 0) until_ms = now_ms + STALL_MS;
        if (now_ms >= until_ms) return EXIT_DONE;
        if (now_ms < began_ms + TELL_MS || output_manner.format == OUTPUT_JSON ||
            strcmp(told, *waits) == 0)
            continue;
        output_error("waiting", "The change is stored. Waiting for %s.", *waits);
        (void)snprintf(told, sizeof told, "%s", *waits);
    }
}

static enum exit_status await_change(struct cli *cli, const struct member_options *request) {
    static struct member_listing listing;
    const char *waits = NULL;
    enum exit_status status = follow_change(cli, request, &listing, &waits);
    if (status != EXIT_DONE) return status;
    print_listing(&listing);
    if (waits) tell_unfinished(cli, request, waits);
    const struct conclave_member_request *change = &request->change;
    uint16_t leaves = change->action == CONCLAVE_MEMBER_REMOVE ? change->id : change->old;
    if (leaves != 0) shared_secret_warn(cli, &listing.group[0], leaves);
    return waits && !request->no_wait ? EXIT_WAITED : EXIT_DONE;
}

static int run_change(struct cli *cli, struct args *args, enum conclave_member_action action) {
    struct member_options request = {.change.action = action};
    struct words words;
    int ends = cli_read(cli, args, &request, &words);
    if (ends >= 0) return ends;
    if (!parse_words(&request, &words)) return EXIT_USAGE;
    bool each_group = action == CONCLAVE_MEMBER_LEAD;
    if (!each_group) cli->group = NULL;
    cli->one_group = !each_group || cli->group;
    enum exit_status status = cli_open(cli);
    if (status != EXIT_DONE) return (int)status;
    do status = send_change(cli, &request);
    while (status == EXIT_DONE && cli_next_group(cli));
    return (int)(status == EXIT_DONE ? await_change(cli, &request) : status);
}

#define RUN(name, action)                                                                          \
    static int name(struct cli *cli, struct args *args) {                                          \
        return run_change(cli, args, action);                                                      \
    }
RUN(run_add, CONCLAVE_MEMBER_ADD)
RUN(run_remove, CONCLAVE_MEMBER_REMOVE)
RUN(run_replace, CONCLAVE_MEMBER_REPLACE)
RUN(run_move, CONCLAVE_MEMBER_MOVE)
RUN(run_promote, CONCLAVE_MEMBER_PROMOTE)
RUN(run_lead, CONCLAVE_MEMBER_LEAD)
RUN(run_rank, NO_ACTION)

// ---------------------------------------------------------------- the subcommands

#define AT(field) offsetof(struct member_options, field)
// clang-format off
#define WAIT_OPTIONS                                                                               \
    {0, "wait", "DURATION", OPTION_MS, AT(wait_ms), 1, CONCLAVE_TTL_MS_MAX,                        \
     "the time for the change to be complete (default: 30s, and longer while a node catches up)"}, \
    {0, "no-wait", NULL, OPTION_FLAG, AT(no_wait), 0, 0, "succeed as soon as the change is stored"}
// clang-format on
#define LEAD_EXITS   (1u << EXIT_UNSURE | 1u << EXIT_UNREACHABLE | 1u << EXIT_REFUSED)
#define CHANGE_EXITS (LEAD_EXITS | 1u << EXIT_WAITED)

static const struct option_spec wait_options[] = {WAIT_OPTIONS, {0}};
static const struct option_spec add_options[] = {
    {0, "learner", NULL, OPTION_FLAG, AT(change.learner), 0, 0,
     "it gets all data, but does not vote until conclave member promote"},
    WAIT_OPTIONS,
    {0},
};
static const struct option_spec remove_options[] = {
    {0, "force", NULL, OPTION_FLAG, AT(change.force), 0, 0,
     "even if too few of the other voters work. The cluster then stops until they are back"},
    WAIT_OPTIONS,
    {0},
};
static const struct option_spec replace_options[] = {
    {0, "with", "ID@HOST:PORT", OPTION_TEXT, AT(with), 0, 0, "the new node"},
    WAIT_OPTIONS,
    {0},
};

const struct subcommand subcommand_member_list = {
    .name = "member list",
    .summary = "show the members, their goals, and what a change waits for",
    .help = "  role       voter or learner, at the moment\n"
            "  goal       voter, learner or gone\n"
            "  state      leads, works, catches_up or silent, as the leader sees it\n"
            "  behind     committed entries that it lacks\n"
            "  waits_for  what keeps it from its goal, or from leading in spite of its rank\n"
            "  rank       if it has one: see 'conclave member rank'\n"
            "\n"
            "In the Byzantine mode, the state can also be accused. That is one node's word: "
            "'conclave status --check' compares those of all nodes.",
    .example = "  $ conclave member list -w table\n",
    .exits = 1u << EXIT_UNREACHABLE | 1u << EXIT_REFUSED,
    .run_words = run_list,
};

const struct subcommand subcommand_member_add = {
    .name = "member add",
    .words = "ID@HOST:PORT",
    .summary = "add a node, which votes when it has caught up",
    .options = add_options,
    .help = "In a secure cluster, 'conclave cluster extend' makes the node's files. Start the node "
            "first, with an empty data directory. Its "
            "[cluster] nodes lists the members and "
            "the node itself. The id must be higher than that of any removed node that has run. "
            "A cluster has at most 9 voters and 15 members.",
    .example = "  $ conclave member add 4@10.0.0.4:7100\n",
    .exits = CHANGE_EXITS,
    .run = run_add,
};

const struct subcommand subcommand_member_remove = {
    .name = "member remove",
    .words = "ID",
    .summary = "remove a node for good",
    .options = remove_options,
    .help = "The node may be running or lost. If it leads, it hands over first. Its id cannot be "
            "used again, unless the node has never run.",
    .example = "  $ conclave member remove 2\n",
    .exits = CHANGE_EXITS,
    .run = run_remove,
};

const struct subcommand subcommand_member_replace = {
    .name = "member replace",
    .words = "ID",
    .summary = "add a node, and remove another one when the new one votes",
    .options = replace_options,
    .help = "To correct a mistake, replace the new node: the old one then waits for the next. To "
            "cancel, remove the new node. If only a disk is lost, you do not need this: start the "
            "node with an empty data "
            "directory.",
    .example = "  $ conclave member replace 2 --with 5@10.0.0.5:7100\n",
    .exits = CHANGE_EXITS,
    .run = run_replace,
};

const struct subcommand subcommand_member_move = {
    .name = "member move",
    .words = "ID HOST:PORT",
    .summary = "give a node another address",
    .options = wait_options,
    .help =
        "A node that keeps its disk needs only a restart with the new address. Use this command if "
        "it moves with an empty or "
        "copied data directory. The old address stays in use as long as the node answers there.",
    .example = "  $ conclave member move 3 10.0.1.3:7100\n",
    .exits = CHANGE_EXITS,
    .run = run_move,
};

const struct subcommand subcommand_member_promote = {
    .name = "member promote",
    .words = "ID",
    .summary = "let a node vote that was added with --learner",
    .options = wait_options,
    .help = "It becomes a voter when it has caught up.",
    .example = "  $ conclave member promote 4\n",
    .exits = CHANGE_EXITS,
    .run = run_promote,
};

const struct subcommand subcommand_member_lead = {
    .name = "member lead",
    .words = "ID",
    .summary = "make a node the leader",
    .help =
        "It leads all groups, or the one of --group, until the next election. A node with a "
        "better rank takes over earlier only if it has restarted, or if members or ranks change.",
    .example = "  $ conclave member lead 1\n",
    .exits = LEAD_EXITS,
    .run = run_lead,
};

const struct subcommand subcommand_member_rank = {
    .name = "member rank",
    .words = "ID RANK",
    .summary = "say which nodes should lead",
    .options = wait_options,
    .help =
        "RANK is 1 to 9, or none. In each group, leadership returns to the voter with the lowest "
        "number that has been healthy for some seconds. Nodes without a rank come last, and "
        "nodes with the same rank do not take the lead from each other.",
    .example = "  $ conclave member rank 1 1\n  $ conclave member rank 2 none\n",
    .exits = CHANGE_EXITS,
    .run = run_rank,
};
