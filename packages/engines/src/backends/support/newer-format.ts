import { EngineError } from '../../runtime/errors/engine-error.ts';

/** Refuses stored data that a later release has migrated, because this one could misread or damage it. */
export function checkNotNewer(what: string, stored: number, supported: number): void {
  if (stored <= supported) return;
  throw new EngineError(
    'unsupported',
    `${what} has version ${stored}, but this release of Quorate supports up to ${supported}: upgrade this process, or restore a backup from before the upgrade`,
    { outcome: 'not-applied' },
  );
}
