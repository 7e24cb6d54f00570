import { Batcher } from '@quorate/env/async';
import type { AcquireRequest, AcquireResult, LeaseStore } from '../../ports/backend.ts';
import { isTransient } from '../../runtime/errors/classify.ts';
import { afterMicrotasks } from '../../runtime/process/microtasks.ts';

/** Merges the requests of one tick, none of which may wait. Returns undefined if the backend has no batches. */
export function batchedAcquirer(leases: LeaseStore): Pick<LeaseStore, 'acquire'> | undefined {
  if (leases.acquireEach === undefined) return undefined;
  const send = async (requests: readonly AcquireRequest[]): Promise<(AcquireResult | Promise<AcquireResult>)[]> => {
    // A batch can have each name only once, so the other requests for it follow by themselves.
    const distinct = [...new Map(requests.map((request) => [request.name, request])).values()];
    const results = distinct.length > 1 ? await leases.acquireEach!(distinct) : [];
    const resultOf = new Map(results.map((result, at) => [distinct[at], result]));
    return requests.map((request) => resultOf.get(request) ?? leases.acquire(request));
  };
  const batcher = new Batcher({ defer: afterMicrotasks, isolates: (error) => !isTransient(error), send });
  return { acquire: (request) => batcher.add(request) };
}
