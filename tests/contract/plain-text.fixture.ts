/** Passes a marked text through every feature, so that a test can look for it in a dump of the database. */
import type { Codec } from '@quorate/engines';
import { expect } from 'vitest';
import { FEATURES } from './features.fixture.ts';
import { type ContractBackend, type Site, Trial } from './trial.fixture.ts';
import { CARRIERS, encrypting, openInstance, respondOnce } from './values.fixture.ts';

type Lacks = ContractBackend['lacks'];

async function storeValues(site: Site, lacks: Lacks, codec: Codec | undefined, text: string): Promise<void> {
  const run = codec === undefined ? 'plain' : 'encoded';
  const carriers = CARRIERS.filter(({ capability }) => capability === undefined || !lacks?.includes(capability));
  await using writer = openInstance(site, codec);
  await using reader = openInstance(site, codec);
  const trips = carriers.map(async (carrier, index) => {
    // The first value stays as it was stored. The second is also read, which stores journals and results.
    await carrier.store(writer.shared, `${run}-kept${index}`, { text });
    await carrier.store(writer.shared, `${run}-read${index}`, { text, at: new Date(0) });
    expect(await carrier.load(reader.shared, `${run}-read${index}`)).toMatchObject({ text });
  });
  await Promise.all(trips);
  await respondOnce(writer.shared, run, text);
  expect(await respondOnce(reader.shared, run, 'repeated')).toBe(text);
}

async function storeErrors(site: Site, lacks: Lacks, codec: Codec, text: string): Promise<void> {
  const fail = (): never => {
    throw Object.assign(new Error(text, { cause: new Error(text) }), { note: text, retryable: false });
  };
  const names = ['cron jobs', 'queues', 'outboxes', 'streams', 'workflows', 'sagas', 'caches', 'actor calls'];
  const features = FEATURES.filter(({ name, capability }) => names.includes(name) && !lacks?.includes(capability!));
  const failures = features.map(async (feature) => {
    const trial = new Trial(site, feature);
    await using instance = openInstance(site, codec);
    const { shared } = instance;
    const until = (condition: () => unknown): Promise<void> => trial.until(feature.name, condition);
    const started = await feature.start({ shared, name: trial.name, handle: fail, until });
    let error = await started.submit('input').then(
      () => undefined,
      (thrown: unknown) => thrown,
    );
    await using observer = openInstance(site, codec);
    if (started.stored !== undefined)
      await until(async () => {
        error = await started.stored!(observer.shared, 'input');
        // A dead letter of an outbox has its details a moment later.
        return typeof error === 'object';
      });
    expect(error, feature.name).toMatchObject({ message: text });
  });
  await Promise.all(failures);
}

/** @param dump Returns everything that the database contains. */
export async function expectNoPlainText(site: Site, lacks: Lacks, dump: () => Promise<Buffer>): Promise<void> {
  const codec = encrypting();
  await storeValues(site, lacks, undefined, 'visible-marker');
  await storeValues(site, lacks, codec, 'secret-marker');
  await storeErrors(site, lacks, codec, 'secret-marker');
  const contents = (await dump()).toString('latin1');
  // Binary columns are dumped in hexadecimal, and the body of a stored response is in base64.
  const found = (text: string): string[] =>
    (['utf8', 'hex', 'base64'] as const).flatMap((encoding) => {
      const at = contents.indexOf(Buffer.from(text).toString(encoding));
      return at < 0 ? [] : [contents.slice(Math.max(0, at - 200), at + 50)];
    });
  expect(found('visible-marker')).not.toEqual([]);
  expect(found('secret-marker')).toEqual([]);
}
