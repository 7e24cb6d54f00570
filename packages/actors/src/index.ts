export { type ActorAdmin, type ActorAdminOptions, actorAdmin } from './admin/admin.ts';
export { type ActorGroup, type ActorProcess, type ActorShard, type HotActor, inspectActors } from './admin/inspect.ts';
export type {
  ActorAddress,
  ActorAlarm,
  ActorDetails,
  ActorFailures,
  ActorMessage,
  ActorSummary,
} from './admin/stored-actor.ts';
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
export type { ActorsOptions } from './api/options.ts';
export { type Actors, type ActorsHandle, startActors } from './api/start.ts';
export type { ActorProcessStatus } from './directory/directory.ts';
