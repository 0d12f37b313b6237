/** `node:http` for short-lived programs. An import statement would load every export of the module, including undici: 37 ms and 16 MB. */
export const http = process.getBuiltinModule('node:http');
