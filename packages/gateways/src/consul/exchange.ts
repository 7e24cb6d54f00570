/** Requests and responses of Consul's HTTP API, independent of the server that carries them. */
import type { Audit, Core } from '@quorate/cluster/core';
import type { ProbePolicy } from '../discovery/checks/probe-policy.ts';
import type { DiscoveryEnv, RegistryView } from '../discovery/registry-view.ts';

export interface ApiRequest {
  readonly method: string;
  /** Percent-decoded. */
  readonly path: string;
  readonly query: URLSearchParams;
  readonly body: Uint8Array;
  /** The client's IP address. */
  readonly from: string;
  /** The headers `X-Consul-Token` and `Authorization`, and the common name of the client's certificate. */
  readonly credentials: { readonly [Name in 'token' | 'authorization' | 'certificate']?: string | undefined };
  /** Calls `listener` when the client disconnects, or immediately if it already has. */
  onDisconnect(listener: () => void): void;
}

export interface ApiResponse {
  readonly status: number;
  readonly type: string;
  readonly body: Buffer;
  /** The value of `X-Consul-Index`. */
  readonly index?: number;
  readonly headers?: Readonly<Record<string, string>>;
}

/** An expected failure. Its message is the body of the response. */
export class ApiError extends Error {
  override readonly name = 'ApiError';
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** What all requests of one gateway share. */
export interface Gateway {
  readonly env: DiscoveryEnv;
  /** Not restricted to a user's permissions. */
  readonly core: Core;
  readonly registry: RegistryView;
  readonly policy: ProbePolicy;
  readonly datacenter: string;
  readonly audit: Audit | undefined;
}

/** An authenticated request that has matched a route. */
export interface Call {
  readonly request: ApiRequest;
  /** The part of the path after the route's prefix. */
  readonly name: string;
  /** The core with the caller's permissions. */
  readonly core: Core;
  /** Undefined while authentication is disabled. */
  readonly user: string | undefined;
}

export function json(value: unknown): ApiResponse {
  return { status: 200, type: 'application/json', body: Buffer.from(JSON.stringify(value)) };
}

export function text(status: number, message: string): ApiResponse {
  return { status, type: 'text/plain; charset=utf-8', body: Buffer.from(message) };
}

export const EMPTY: ApiResponse = /* @__PURE__ */ text(200, '');
