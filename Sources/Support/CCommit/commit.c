// The commit of the sources, which scripts/build/swift.sh passes through Package.swift. It replaces the weak definition
// in CEmbeddedFiles/files.c. No target depends on this one, so a new commit compiles only this file.
#ifdef SUANPAN_COMMIT
const unsigned char suanpan_commit[] = SUANPAN_COMMIT;
#endif
