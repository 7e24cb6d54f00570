/**
 * Refuses libraries that Quorate cannot use safely. `docs/integrations/runtimes.md` has the supported versions, and
 * `docs/internals/drivers.md` lists the private fields that Quorate reads.
 */
import { EngineError } from '../../../runtime/errors/engine-error.ts';

/** The oldest supported version of each library whose predecessors Quorate recognises. */
const OLDEST_VERSIONS = {
  'postgres.js': '4',
  ioredis: '5.2.5',
  'ioredis with enableAutoPipelining on a cluster': '6',
  redis: '5',
} as const;

export const tooOld = (library: keyof typeof OLDEST_VERSIONS): EngineError =>
  new EngineError(
    'unsupported',
    `Quorate needs version ${OLDEST_VERSIONS[library]} or later of ${library}: upgrade it`,
  );

/** The error for a library without a private field. Continuing would silently turn a safeguard off. */
export const lacksField = (library: string, field: string, purpose: string): EngineError =>
  new EngineError(
    'unsupported',
    `this version of ${library} lacks ${field}, which Quorate needs to ${purpose}: use a version that this release of Quorate supports`,
  );
