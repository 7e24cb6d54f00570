import type { IncomingMessage, ServerResponse } from 'node:http';
import { quorate } from '@quorate/engines/quorate';
import { DashboardApi } from '../api.ts';
import { handlerOf } from '../http/frameworks.ts';
import { Router } from '../http/router.ts';
import type { Shared } from '../section.ts';
import type { DashboardVisit, LiveDashboard } from './api/live-pages.ts';
import { coreClient } from './core-client.ts';

/** Longer than the timeout of a view, so that no request loses its coordinator. */
const IDLE_MS = 60_000;

interface UserState {
  readonly shared: Shared;
  readonly api: DashboardApi;
  readonly idle: NodeJS.Timeout;
}

/** The dashboard on a node's HTTP port. Each user gets a coordinator, so that no cached data crosses between users. */
export class NodeDashboard implements LiveDashboard {
  readonly #users = new Map<string, UserState>();

  answer(request: IncomingMessage, response: ServerResponse, visit: DashboardVisit): void {
    const router = new Router(this.#apiFor(visit), async () => visit.mayWrite || 'read-only', { audit: visit.audit });
    handlerOf(router)(request, response);
  }

  #apiFor({ core, user, readCluster }: DashboardVisit): DashboardApi {
    // After a change of permissions, the user starts again without what was read before.
    const key = JSON.stringify([user, core.users?.authRevision]);
    let state = this.#users.get(key);
    if (state === undefined) {
      const shared = quorate(coreClient(core), { onWarning() {} }) as Shared;
      const api = new DashboardApi(shared, undefined, { kind: 'node', core, read: readCluster });
      state = { shared, api, idle: setTimeout(() => void this.#forget(key), IDLE_MS).unref() };
      this.#users.set(key, state);
    }
    state.idle.refresh();
    return state.api;
  }

  async #forget(key: string): Promise<void> {
    const { shared, idle } = this.#users.get(key)!;
    this.#users.delete(key);
    clearTimeout(idle);
    await shared.close({ timeoutMs: 0 });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#users.keys()].map((key) => this.#forget(key)));
  }
}
