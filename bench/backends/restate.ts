/** Restate's services and their callers. The types describe only what is used here. */
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { createServer } from 'node:http2';
import { text } from 'node:stream/consumers';
import { freePorts } from '../core/free-ports.ts';
import { requirePeer } from '../peers.ts';
import { delayed } from './delay.ts';
import { type Opening, SIGNALS, STEPS, type System } from './system.ts';

interface Context {
  run(name: string, step: () => unknown): Promise<unknown>;
  promise(name: string): Promise<unknown> & { resolve(value: unknown): Promise<void> };
  get(name: string): Promise<number | null>;
  set(name: string, value: unknown): void;
}

interface Definition {
  readonly name: string;
  readonly handlers: Record<string, (context: Context, input: never) => Promise<unknown>>;
}

interface Sdk {
  workflow(definition: Definition): unknown;
  object(definition: Definition): unknown;
  createEndpointHandler(options: { services: unknown[] }): () => void;
}

/** Uses `node:http`, which needs less CPU time than the `fetch` of Restate's own client. */
async function post(url: string, body: unknown): Promise<void> {
  const sent = request(url, { method: 'POST', headers: { 'content-type': 'application/json' } });
  sent.end(JSON.stringify(body));
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  const reply = await text(response);
  if (response.statusCode! >= 300) throw new Error(`Restate answered ${response.statusCode} to ${url}: ${reply}`);
}

async function takeSteps(context: Context, steps: number): Promise<void> {
  for (let n = 0; n < steps; n++) await context.run(`step ${n}`, () => n);
}

async function deploy(admin: string, delayMs: number, onHandled: () => void): Promise<void> {
  process.env['RESTATE_LOGGING'] = 'ERROR';
  const sdk = requirePeer<Sdk>('@restatedev/restate-sdk');
  const stepper = sdk.workflow({ name: 'steps', handlers: { run: (context) => takeSteps(context, STEPS) } });
  const listener = sdk.workflow({
    name: 'listener',
    handlers: {
      async run(context, steps: number) {
        await takeSteps(context, steps);
        for (let n = 0; n <= SIGNALS; n++) {
          if (n > 0) await context.promise(`go ${n}`);
          await context.run(`mark ${n}`, onHandled);
        }
      },
      signal: (context, [index, payload]: [number, string]) => context.promise(`go ${index + 1}`).resolve(payload),
    },
  });
  const store = sdk.object({
    name: 'store',
    handlers: {
      async put(context, payload: string) {
        const count = ((await context.get('count')) ?? 0) + 1;
        context.set('count', count);
        context.set('payload', payload);
        return count;
      },
    },
  });
  const [port] = await freePorts(1);
  const server = createServer(
    { maxSessionMemory: 1000 },
    sdk.createEndpointHandler({ services: [stepper, listener, store] }),
  );
  await once(server.listen(port, '127.0.0.1'), 'listening');
  await post(`${admin}/deployments`, { uri: `http://127.0.0.1:${await delayed(port!, delayMs)}` });
}

/** The URL is that of the ingress. The admin interface has the next port. */
export async function open({ url, delayMs, directUrl, onHandled }: Opening): Promise<System> {
  if (onHandled !== undefined)
    await deploy(`http://127.0.0.1:${Number(new URL(directUrl).port) + 1}`, delayMs, onHandled);
  return {
    run: (id, payload) => post(`${url}/steps/${id}/run`, payload),
    listen: (id, steps) => post(`${url}/listener/${id}/run/send`, steps),
    signal: (id, index, payload) => post(`${url}/listener/${id}/signal`, [index, payload]),
    call: (key, payload) => post(`${url}/store/${key}/put`, payload),
  };
}
