import { afterAll, expect, test } from 'vitest';
import type { CallerIdentity, ConnectionHandler } from '../../net.ts';
import { Credentials, createNodeEnv, type TlsOptions } from '../index.ts';
import { certificate, pathOf } from './certificates.fixture.ts';

const env = createNodeEnv({ log: { level: 'silent' } });
afterAll(() => env[Symbol.dispose]());

/** Returns the identity that a server with `own` sees for a client with `caller`. */
const call = async (own: TlsOptions, caller: TlsOptions | undefined) => (await connect(own, caller)).known;
/** Returns the error with which the client rejects the server. */
const refusal = async (own: TlsOptions, caller: TlsOptions) => (await connect(own, caller, true)).refusal;

async function connect(
  own: TlsOptions,
  caller: TlsOptions | undefined,
  isRefused = false,
): Promise<{ readonly known?: CallerIdentity | undefined; readonly refusal?: string }> {
  const server = env.secured(await Credentials.open(own));
  const client = caller === undefined ? env : env.secured(await Credentials.open(caller));
  const { promise: answer, resolve: heard } = Promise.withResolvers<Awaited<ReturnType<typeof connect>>>();
  const ignore: ConnectionHandler = { data() {}, closed() {} };
  const listener = await server.net.listen({ host: '127.0.0.1', port: 0 }, (connection) => {
    if (!isRefused) heard({ known: connection.caller });
    return ignore;
  });
  const connection = client.net.connect(
    { host: '127.0.0.1', port: listener.address.port },
    {
      ...ignore,
      connected: () => connection.write(new Uint8Array([1])),
      closed: (error) => heard({ refusal: `${error?.code}: ${error?.message.replaceAll(/:\d{4,5}/g, '')}` }),
    },
  );
  const said = await answer;
  connection.destroy();
  await listener.close();
  return said;
}

const node = certificate('node');

test('accepts a client with a trusted certificate, and as a node only if it allows server use', async () => {
  const known = { isEncrypted: true, objection: undefined, nodeObjection: undefined };
  expect(await call(node, node)).toEqual({ ...known, commonName: 'node' });
  const nodeObjection = expect.stringMatching(
    /^the certificate of client is a client certificate: a node also needs serverAuth/,
  );
  expect(await call(node, certificate('client'))).toEqual({ ...known, commonName: 'client', nodeObjection });
  expect(await call({ ...node, names: ['node'] }, { ...node, names: ['node'] })).toEqual({
    ...known,
    commonName: 'node',
  });
  const other = { nodeObjection: 'the certificate of node matches none of the allowed node names: other' };
  expect(await call({ ...node, names: ['other'] }, node)).toMatchObject(other);
});

test('trusts an intermediate CA without its root, and no other CA', async () => {
  const below = { ...certificate('below'), ca: pathOf('middle.crt') };
  expect(await call(below, below)).toMatchObject({ objection: undefined, nodeObjection: undefined });
  expect(await call(below, { ...node, ca: below.ca })).toMatchObject({
    objection: expect.stringMatching(/not trusted/),
  });
});

test('identifies a client by the last common name in its certificate, unescaped', async () => {
  const below = { ...certificate('below'), ca: pathOf('middle.crt') };
  expect((await call(below, below))?.commonName).toBe('Doe, Zoë');
});

test('identifies clients without a certificate and plaintext clients', async () => {
  const trusting = { ca: pathOf('ca.crt') };
  expect(await call(node, trusting)).toMatchObject({
    objection: expect.stringMatching(/requires a client certificate/),
  });
  const anybody = { objection: undefined, nodeObjection: expect.stringMatching(/requires a client certificate/) };
  expect(await call({ ...node, anyClient: true }, trusting)).toMatchObject(anybody);
  const alone = { cert: pathOf('node.crt'), key: pathOf('node.key'), anyClient: true };
  expect(await call(alone, certificate('client'))).toMatchObject({ ...anybody, commonName: undefined });
  const plain = /^this server requires TLS: use https/;
  expect(await call(node, undefined)).toMatchObject({ isEncrypted: false, objection: expect.stringMatching(plain) });
  expect(await call({ ...node, plainToo: true }, undefined)).toMatchObject({
    isEncrypted: false,
    objection: undefined,
  });
});

test('the client error names the rejected certificate and the reason', async () => {
  const stranger = { cert: pathOf('stranger.crt'), key: pathOf('stranger.key') };
  expect(await refusal({ ...node, ...stranger }, node)).toBe(
    "not-trusted: the certificate of 127.0.0.1 was issued by CN=other authority, which is not trusted here: add that CA's certificate to tls.ca",
  );
  expect(await call(node, { ...node, ...stranger })).toMatchObject({
    objection: expect.stringMatching(/^the certificate of stranger was issued by CN=other authority, which/),
  });
  expect(await refusal(node, { ...certificate('client'), names: ['there.example'] })).toMatch(
    /^not-trusted: the certificate of 127\.0\.0\.1 is for .*DNS:localhost, and not for there\.example: connect using one of its names/,
  );
});

test('checks the validity period against the system clock', async () => {
  const { validityError } = await import('./certificate-errors.ts');
  const { own } = await Credentials.open(node);
  const at = (date: string): string | undefined => validityError('it', own!, Date.parse(date));
  expect(at('2026-01-01')).toBeUndefined();
  expect(at('2121-01-01')).toBe('it has expired on 2120-01-01 00:00 (the local time is 2121-01-01 00:00): renew it');
  expect(at('2019-06-01')).toBe(
    'it is not valid before 2020-01-01 00:00, and the local time is 2019-06-01 00:00: check the system clock',
  );
});

test('reports a server that does not use TLS', async () => {
  const client = env.secured(await Credentials.open(node));
  const listener = await env.net.listen({ host: '127.0.0.1', port: 0 }, (connection) => ({
    data: () => connection.write(new TextEncoder().encode('QUORATE\0 and more')),
    closed() {},
  }));
  const said = await new Promise((resolve) => {
    client.net.connect(listener.address, { data() {}, closed: resolve });
  });
  expect(said).toMatchObject({ code: 'not-trusted', message: expect.stringMatching(/the peer does not use TLS/) });
  await listener.close();
});

test('sends nothing to a rejected server, even data written before the handshake', async () => {
  const { ca } = certificate('node');
  const impostor = env.secured(
    await Credentials.open({ ca, cert: pathOf('stranger.crt'), key: pathOf('stranger.key'), anyClient: true }),
  );
  const heard: number[] = [];
  const gone = new Promise<void>((resolve) => {
    void impostor.net
      .listen({ host: '127.0.0.1', port: 0 }, () => ({
        data: (chunk) => heard.push(chunk.length),
        closed: () => resolve(),
      }))
      .then(async (listener) => {
        const client = env.secured(await Credentials.open(certificate('client')));
        const connection = client.net.connect(listener.address, { data() {}, closed: () => resolve() });
        connection.write(new Uint8Array(100));
        await gone;
        await listener.close();
      });
  });
  await gone;
  expect(heard).toEqual([]);
});
