export { CertificateError } from './certificate-errors.ts';
export {
  type ClockPair,
  parseChronyTracking,
  parseClockBound,
  readClockBoundFile,
  readClockPair,
} from './clock-bound-file.ts';
export { Credentials, type CredentialsOwner, type TlsOptions, type TlsVersion } from './credentials.ts';
export type { Pem, PemSources } from './credentials-files.ts';
export { type Caller, hasDescriptorFor } from './descriptors.ts';
export { MD5, SHA1, SHA256 } from './digests.ts';
export { parseExactJson } from './exact-json.ts';
export type { LogFormat, LogLevel, NodeLogOptions } from './log.ts';
export { sharedLookup } from './names.ts';
export { createNodeEnv, type NodeEnv, type NodeEnvOptions, withNodeIo } from './node-env.ts';
export { createNodeRuntime, isNodeRuntime, type NodeRuntime } from './runtime.ts';
export { dialSecurely } from './secure-dial.ts';
export { callerOf, SecurePort, type SecurePortOptions, secureServer } from './secure-port.ts';
export { makeSharedKey, SharedKeyError, type SharedKeyOptions, SharedKeys } from './shared-keys.ts';
export { checkDecoded, decodeText, TextEncodingError } from './text-encoding.ts';
