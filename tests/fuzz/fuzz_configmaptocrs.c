/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Input: an old configuration. The result is either faults or resources that can be read again with
 * the same content: every string that YAML would read as another type is quoted.
 */
#include "fuzz.h"

#include "adopt/configmaptocrs.h"
#include "model/yaml_json.h"
#include "model/yaml_print.h"

#include <assert.h>

static void check_again(json_t *doc)
{
    CLEANUP(text_done) struct text printed = {0};
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(yaml_doc_done) struct yaml_doc again = {0};
    CLEANUP(yaml_reader_freep) struct yaml_reader *r = NULL;

    yaml_print(&printed, doc);
    r = yaml_reader_new("again", printed.chars, printed.len);
    assert(yaml_reader_next(r, &again, &err) == 1);
    assert(json_equal(doc, again.value));
}

/* Reads the input as a ConfigMap, and as the text in one. */
static void try_input(const char *bytes, size_t len, bool only_data)
{
    CLEANUP(fault_list_done) struct fault_list faults = {0};
    CLEANUP(fault_list_done) struct fault_list warnings = {0};
    CLEANUP(old_config_done) struct old_config old = {0};
    CLEANUP(new_resources_done) struct new_resources made = {0};

    if (!old_config_read(&old, "fuzz", bytes, len, only_data, &faults, &warnings)) {
        assert(faults.count > 0);
        return;
    }
    assert(faults.count == 0);
    new_resources_make(&made, &old, &faults, &warnings);
    for (size_t i = 0; i < made.count; i++)
        check_again(made.items[i].doc);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    try_input((const char *)bytes, len, true);
    try_input((const char *)bytes, len, false);
    return 0;
}
