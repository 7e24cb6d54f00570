import { enableCompileCache } from 'node:module';

/** Runs the command in a checkout. The cache saves stripping the types of a thousand files at every start. */
export async function main(argv: readonly string[]): Promise<void> {
  enableCompileCache();
  const loaded = await import('./main.ts');
  await loaded.main(argv);
}
