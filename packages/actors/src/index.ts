export {
  type ActorCallOptions,
  type ActorDefinition,
  type ActorRead,
  type ActorReader,
  type ActorSelf,
  type ActorSender,
  type ActorSpec,
  type ActorStub,
  type AlarmOptions,
  type AlarmTime,
  type AnyActor,
  defineActor,
} from './api/definition.ts';
export { type ActorGroup, type ActorProcess, type ActorShard, type HotActor, inspectActors } from './api/inspect.ts';
export type { ActorsOptions } from './api/options.ts';
export { type Actors, type ActorsHandle, startActors } from './api/start.ts';
export type { ActorProcessStatus } from './directory/directory.ts';
