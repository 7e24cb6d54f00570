import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { certs, newDirectory, testServices } from './certificates.fixture.ts';

test('callers and proxies use new certificates without a restart', async () => {
  const [first, second] = [await newDirectory(), await newDirectory()];
  for (const directory of [first, second]) {
    onTestFinished(() => rmSync(directory, { recursive: true }));
    await certs(directory, '--services', 'web,orders');
  }
  const { meshOf, startOrders } = testServices(first);
  await startOrders();
  const replace = (name: string): void => cpSync(join(second, name), join(first, name), { recursive: true });
  const eventually = (mesh: ReturnType<typeof meshOf>) =>
    expect.poll(
      () =>
        mesh.fetch('http://orders/').then(
          (response) => response.text(),
          (error) => error.cause?.name,
        ),
      {
        timeout: 60_000,
        interval: 500,
      },
    );
  const [early, late] = [meshOf('web', second), meshOf('web')];
  await eventually(early).toBe('CertificateError');
  replace('orders');
  await eventually(early).toBe('ok');
  await eventually(late).toBe('CertificateError');
  replace('web');
  await eventually(late).toBe('ok');
}, 180_000);
