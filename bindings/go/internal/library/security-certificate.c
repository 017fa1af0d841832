#include "../../../../security/certificate.c"
