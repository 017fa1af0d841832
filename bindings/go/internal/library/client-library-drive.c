#include "../../../../client/library/drive.c"
