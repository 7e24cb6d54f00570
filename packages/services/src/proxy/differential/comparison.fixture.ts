/** Plays one script directly and through the proxy, and compares what arrives at the client and at the instance. */
import { createHash } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { expect } from 'vitest';
import { serve, testMesh } from '../../client/servers.fixture.ts';
import { type Script, scriptOf } from './script.fixture.ts';
import { type Body, type Head, headerIn, Wire } from './wire.fixture.ts';

/** The headers that the manual lists as removed or added. */
const DOCUMENTED = ['connection', 'keep-alive', 'transfer-encoding', 'via', 'x-forwarded-for', 'x-forwarded-proto'];
/** These keep their value, but not their position. */
const MOVED = ['host', 'content-length', 'trailer'];
/** An exchange that hangs fails with its seed after this time. */
const STUCK_MS = 60_000;

function observed(head: Head, body?: Body): Record<string, unknown> {
  return {
    startLine: head.startLine,
    headers: head.headers.filter(([name]) => ![...DOCUMENTED, ...MOVED].includes(name.toLowerCase())),
    ...Object.fromEntries(MOVED.map((name) => [name, headerIn(head, name)])),
    body: body && { ...body, bytes: `${body.bytes.length} ${createHash('sha1').update(body.bytes).digest('hex')}` },
  };
}

export class Comparison {
  directPort = 0;
  proxyPort = 0;
  #script!: Script;
  /** Emits `head`, and then `request` with what the instance has received. */
  #instance = new EventEmitter();

  static async start(): Promise<Comparison> {
    const comparison = new Comparison();
    const mesh = testMesh({ retries: 0, circuitOpenMs: 0 });
    const server = createServer({ allowHalfOpen: true }, (socket) => void comparison.#serve(socket));
    comparison.directPort = await serve(mesh, server);
    comparison.proxyPort = (await mesh.proxy({ port: 0, service: 'orders', closeTimeoutMs: 1 })).port;
    return comparison;
  }

  async check(seed: number, port = this.proxyPort): Promise<void> {
    const replay = `replay with QUORATE_FIRST_SEED=${seed} QUORATE_SEEDS=1 npx vitest run proxy/differential/differential.long`;
    const script = scriptOf(seed);
    const direct = await this.#play(script, this.directPort);
    const proxied = await this.#play(script, port).catch((error: unknown) => ({ error }));
    expect(proxied, replay).toEqual(direct);
  }

  async #play(script: Script, port: number): Promise<unknown> {
    this.#script = script;
    this.#instance = new EventEmitter();
    const { request, awaitsContinue } = script;
    const signal = AbortSignal.timeout(STUCK_MS);
    const [hasHead, atInstance] = [once(this.#instance, 'head'), once(this.#instance, 'request', { signal })];
    const socket = connect({ port, host: '127.0.0.1', allowHalfOpen: true, signal });
    const [wire, client] = [new Wire(socket), new EventEmitter()];
    const continued = once(client, 'continue').then(([isInvited]) => isInvited as boolean);
    const sent = wire.send(request, awaitsContinue ? () => continued : undefined);
    const receiving = this.#receive(wire, client);
    try {
      if (request.breaksAt === undefined) return await Promise.all([receiving, atInstance, sent]);
      await Promise.all([sent, Promise.race([hasHead, atInstance])]);
      socket.end();
      return await atInstance;
    } finally {
      socket.destroy();
    }
  }

  async #receive(wire: Wire, client: EventEmitter): Promise<unknown[]> {
    const isHead = this.#script.request.startLine.startsWith('HEAD');
    const responses: unknown[] = [];
    for (let head = await wire.readHead(); head !== undefined; head = await wire.readHead()) {
      const status = Number(head.startLine.split(' ')[1]);
      if (status === 100 || status >= 200) client.emit('continue', status === 100);
      const hasBody = status >= 200 && status !== 204 && status !== 304 && !isHead;
      responses.push(observed(head, hasBody ? await wire.readBody(head, true) : undefined));
      if (status >= 200) break;
    }
    client.emit('continue', false);
    return responses;
  }

  async #serve(socket: Socket): Promise<void> {
    const wire = new Wire(socket);
    for (let head = await wire.readHead(); head !== undefined; head = await wire.readHead()) {
      const [{ informational, response, timing }, instance] = [this.#script, this.#instance];
      instance.emit('head');
      for (const message of informational) await wire.send(message);
      if (timing !== 'after-body') await wire.send(response);
      const body = timing === 'refuses' ? undefined : await wire.readBody(head, false);
      // The proxy speaks HTTP/1.1, and states the length of an empty body. A broken upload may lose its last part.
      const request = observed(
        { ...head, startLine: head.startLine.replace(/ HTTP\/1\.0$/, ' HTTP/1.1') },
        body?.isComplete === false ? { ...body, bytes: '' } : body,
      );
      instance.emit('request', { ...request, 'content-length': request['content-length'] ?? '0' });
      if (body?.isComplete !== true) break;
      if (timing === 'after-body') await wire.send(response);
      if (response.framing === 'close' || response.breaksAt !== undefined) break;
    }
    socket.destroy();
  }
}
