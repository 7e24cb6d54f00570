import type { DiskMount } from './mount.ts';
import { type AnyRequest, NOT_IN_FLIGHT } from './request.ts';

/** Requests that have not executed yet: in flight, stalled by a fault, or waiting for `step`. */
export class WaitingRequests {
  stalled: AnyRequest[] = [];
  /** The queue of a stepped disk, oldest first. */
  readonly line: AnyRequest[] = [];
  /** In-flight requests in no particular order. Each knows its index, so removal is O(1). */
  readonly #inFlight: AnyRequest[] = [];

  depart(request: AnyRequest): void {
    request.slot = this.#inFlight.length;
    this.#inFlight.push(request);
  }

  arrive(request: AnyRequest): void {
    const { slot } = request;
    if (slot === NOT_IN_FLIGHT) return;
    request.slot = NOT_IN_FLIGHT;
    const last = this.#inFlight.pop()!;
    if (last === request) return;
    this.#inFlight[slot] = last;
    last.slot = slot;
  }

  all(): AnyRequest[] {
    return [...this.#inFlight, ...this.stalled, ...this.line];
  }

  /** Drops the requests of `mount`, or all requests if it is omitted. */
  forget(mount?: DiskMount): void {
    const stays = (request: AnyRequest): boolean => mount !== undefined && request.mount !== mount;
    for (const request of this.#inFlight.filter((each) => !stays(each))) this.arrive(request);
    this.stalled = this.stalled.filter(stays);
    this.line.splice(0, this.line.length, ...this.line.filter(stays));
  }
}
