export {
  capabilityConformance,
  type EngineCase,
  type EngineClient,
  type EngineSubject,
  engineConformance,
  type Link,
  type LinkMode,
  TcpLink,
} from '@quorate/engines/conformance';
