export { type Sandbox, type SandboxOptions, sandbox } from '@quorate/engines/testing';
