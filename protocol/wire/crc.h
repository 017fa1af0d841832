// CRC32C without the inversions at its start and end. Nodes link ISA-L's function of this name, which
// chooses the fastest instructions at run time. libconclave has its own (crc_plain.c).
#ifndef CONCLAVE_CRC_H
#define CONCLAVE_CRC_H

unsigned int crc32_iscsi(const unsigned char *bytes, int length, unsigned int crc);

#endif
