/**
 * TCP, HTTP and gRPC probes on the real network. A probe opens one connection to the given IP address, and follows no
 * redirect. Its output never contains text that the target sent.
 */
import { request as httpRequest, STATUS_CODES } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { connect, isIP, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { formatAddress } from '@quorate/cluster/client';
import { sharedLookup } from '@quorate/env/node';
import type { CheckStatus } from '@quorate/patterns/discovery';
import { frame } from '../../etcd/grpc/call.ts';
import { PREFIX_BYTES } from '../../etcd/grpc/frames.ts';
import { HealthCheckRequest, HealthCheckResponse, ServingStatus } from '../../etcd/messages/health.ts';
import type { ProbeDefinition } from './check-definition.ts';

/** One probe of an instance. */
export interface Probe {
  /** The address to connect to, which the policy has allowed. */
  readonly ip: string;
  /** The registered address, for the `Host` header and certificate verification. */
  readonly host: string;
  readonly definition: ProbeDefinition;
  /** Aborts when the result is no longer needed. The connection must then be closed. */
  readonly signal: AbortSignal;
}

/** The result of a health check. */
export interface CheckResult {
  readonly status: CheckStatus;
  readonly output: string;
}

/** Runs a probe. Never rejects. */
export type Prober = (probe: Probe) => Promise<CheckResult>;

const GRPC_RESPONSE_BYTES_MAX = 1024;

/** The {@link Prober} for the real network. */
export async function probeOverNetwork(probe: Probe): Promise<CheckResult> {
  const { definition, host, signal } = probe;
  const target = formatAddress({ host, port: definition.port });
  const label =
    definition.kind === 'http'
      ? `HTTP ${definition.method} ${definition.tls ? 'https' : 'http'}://${target}${definition.path.split('?')[0]}`
      : `${definition.kind === 'tcp' ? 'TCP connect' : 'gRPC check'} ${target}`;
  let socket: Socket | undefined;
  try {
    const { status, output } = await new Promise<CheckResult>((resolve, reject) => {
      socket = dial(probe).on('error', reject);
      socket.on('close', () => reject({ code: 'ECONNRESET' }));
      signal.addEventListener('abort', reject, { once: true });
      if (definition.kind === 'http') requestHttp(socket, target, definition).then(resolve, reject);
      else if (definition.kind === 'grpc') requestGrpc(socket, target, definition).then(resolve, reject);
      else socket.once('connect', () => resolve({ status: 'passing', output: 'Success' }));
    });
    return { status, output: `${label}: ${output}` };
  } catch (error) {
    // An error's message can quote the target, for example the names in its certificate.
    return { status: 'critical', output: `${label}: ${String(Object(error).code ?? 'invalid response')}` };
  } finally {
    socket?.destroy();
  }
}

/** Resolves a host name with the system's resolver, IPv4 addresses first. Resolves with none if that fails. */
export function resolveHost(host: string): Promise<readonly string[]> {
  return new Promise((resolve) =>
    sharedLookup(host, { all: true }, (error, found) => {
      const all = error === null && Array.isArray(found) ? found : [];
      resolve(all.toSorted((a, b) => a.family - b.family).map(({ address }) => address));
    }),
  );
}

function dial({ ip, host, definition }: Probe): Socket {
  const { port } = definition;
  if (definition.kind === 'tcp' || definition.tls !== true) return connect({ host: ip, port });
  const name = definition.tlsServerName ?? host;
  return connectTls({
    host: ip,
    port,
    ...(isIP(name) === 0 && { servername: name }),
    rejectUnauthorized: definition.tlsSkipVerify !== true,
    ALPNProtocols: [definition.kind === 'grpc' ? 'h2' : 'http/1.1'],
  });
}

function requestHttp(
  socket: Socket,
  target: string,
  { method, path, headers, body }: Extract<ProbeDefinition, { kind: 'http' }>,
): Promise<CheckResult> {
  return new Promise((resolve, reject) => {
    const request = httpRequest({ createConnection: () => socket, method, path, setHost: false }, (response) => {
      const code = response.statusCode ?? 0;
      const status = code >= 200 && code < 300 ? 'passing' : code === 429 ? 'warning' : 'critical';
      const note = code >= 300 && code < 400 ? ' (redirects are not followed)' : '';
      response.on('error', reject);
      resolve({ status, output: `${code} ${STATUS_CODES[code] ?? 'Unknown'}${note}` });
    });
    request.on('error', reject);
    request.setHeader('host', target).setHeader('user-agent', 'Consul Health Check').setHeader('accept', '*/*');
    for (const [name, values] of Object.entries(headers)) request.setHeader(name, values);
    // Node.js would send the body of a GET without any framing, and the target would read it as another request.
    if (body !== '') request.setHeader('content-length', Buffer.byteLength(body));
    request.end(body);
  });
}

function requestGrpc(
  socket: Socket,
  target: string,
  { service, tls }: Extract<ProbeDefinition, { kind: 'grpc' }>,
): Promise<CheckResult> {
  return new Promise((resolve, reject) => {
    const options = { createConnection: () => socket, settings: { enablePush: false } };
    const session = connectHttp2(`${tls ? 'https' : 'http'}://${target}`, options).on('error', reject);
    const headers = { 'content-type': 'application/grpc', te: 'trailers' };
    const stream = session.request({ ':method': 'POST', ':path': '/grpc.health.v1.Health/Check', ...headers });
    let received = Buffer.alloc(0);
    let code: unknown;
    for (const event of ['response', 'trailers']) stream.on(event, (fields) => (code ??= fields['grpc-status']));
    stream.on('error', reject).on('data', (chunk: Buffer) => {
      received = Buffer.concat([received, chunk]);
      if (received.length > GRPC_RESPONSE_BYTES_MAX) reject(new RangeError('the response is too long'));
    });
    stream.on('end', () => {
      try {
        resolve(grpcResult(Number(code), received));
      } catch (error) {
        reject(error);
      }
    });
    stream.end(frame(HealthCheckRequest, { service }));
  });
}

function grpcResult(code: number, received: Uint8Array): CheckResult {
  if (code !== 0) return { status: 'critical', output: Number.isNaN(code) ? 'no gRPC status' : `gRPC status ${code}` };
  const { status } = HealthCheckResponse.decode(received.subarray(PREFIX_BYTES));
  return status === ServingStatus.serving
    ? { status: 'passing', output: 'success' }
    : { status: 'critical', output: 'not serving' };
}
