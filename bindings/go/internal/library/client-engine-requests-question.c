#include "../../../../client/engine/requests/question.c"
