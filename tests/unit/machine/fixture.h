// Gives each test a silent lab at the newest level, and a client.
#ifndef MACHINE_FIXTURE_H
#define MACHINE_FIXTURE_H

#include "steps.h"
#include "suite.h"

#define OK(reply)  assert_int_equal((reply).status, WIRE_OK)
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static const struct machine_limits limits; // the including file gives them their values
static struct lab *lab;
static struct client client;

static void open_lab(const struct machine_limits *with, uint32_t level) {
    if (lab != NULL) lab_close(lab);
    lab = lab_open(with);
    lab_raise_to(lab, level, 0);
    lab->silent = true;
    client = client_open(lab);
}

static int set_up(void **state) {
    open_lab(&limits, FEATURE_LEVEL_NEWEST);
    return 0;
}

static int tear_down(void **state) {
    lab_close(lab);
    lab = NULL;
    return 0;
}

#endif
