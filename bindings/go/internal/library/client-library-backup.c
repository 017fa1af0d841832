#include "../../../../client/library/backup.c"
