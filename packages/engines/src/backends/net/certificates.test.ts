import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { etcd } from '../etcd/index.ts';
import { zookeeper } from '../zookeeper/index.ts';
import { certificateFault, parsedOnce } from './certificates.ts';

test('a server without TLS is told apart from one with a wrong certificate', async () => {
  const server = createServer((_request, response) => response.end('{}'));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const refusal = { code: 'refused', message: expect.stringContaining(`${address} does not use TLS on this port`) };
  await expect(etcd({ endpoints: [`https://${address}`] }).backend.records.get('x')).rejects.toMatchObject(refusal);
  const keeper = zookeeper({ endpoints: [address], tls: {} });
  await expect(keeper.backend.records.get('x')).rejects.toMatchObject(refusal);
  const tls = { cert: 'client.pem', key: 'client.key' };
  for (const { backend: engine } of [
    etcd({ endpoints: [`https://${address}`], tls }),
    zookeeper({ endpoints: [address], tls }),
  ])
    await expect(engine.records.get('x')).rejects.toMatchObject({
      code: 'refused',
      message: expect.stringContaining('not file paths'),
    });
  await new Promise((resolve) => server.close(resolve));
});

test('a fault that can be fixed on the server is transient, and other errors are left unchanged', () => {
  const faultOf = (code: string): unknown => certificateFault('etcd', 'a:1', Object.assign(new Error(code), { code }));
  expect(faultOf('CERT_HAS_EXPIRED')).toMatchObject({
    retryable: true,
    message: expect.stringContaining('has expired'),
  });
  expect(faultOf('CERT_NOT_YET_VALID')).toMatchObject({
    retryable: true,
    message: expect.stringContaining('is not valid yet'),
  });
  for (const code of ['SELF_SIGNED_CERT_IN_CHAIN', 'CERT_SIGNATURE_FAILURE', 'INVALID_PURPOSE'])
    expect(faultOf(code)).toMatchObject({ retryable: false });
  expect(faultOf('sslv3 alert certificate unknown')).toMatchObject({ retryable: false });
  expect(faultOf('ECONNREFUSED')).toBeUndefined();
});

test.each([
  [{ code: 'ERR_OSSL_BAD_DECRYPT' }, 'tls.passphrase'],
  [{ message: 'SSLV3_ALERT_BAD_CERTIFICATE' }, 'set or renew tls.cert'],
  [{ message: 'received fatal alert: CertificateRequired' }, 'set or renew tls.cert'],
  [{ message: 'mac verify failure' }, 'tls.passphrase'],
  [{ message: 'sslv3 alert certificate expired' }, 'renew tls.cert'],
])('%o gives the advice: %s', (error, advice) => {
  expect(certificateFault('etcd', 'a:1', error)?.message).toContain(advice);
});

test('certificates are parsed once for all connections, unless the application has done so', () => {
  const parsed = parsedOnce({ servername: 'a' });
  expect(parsed).toEqual({ servername: 'a', secureContext: expect.anything() });
  expect(parsedOnce(parsed).secureContext).toBe(parsed.secureContext);
});
