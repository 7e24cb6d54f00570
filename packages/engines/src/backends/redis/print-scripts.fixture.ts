/** Prints the text of every script that the Redis backend defines, as a JSON array. */
import { registerHooks } from 'node:module';

const ORIGINAL = new URL('./script.ts', import.meta.url).href;
const RECORDING = `
  import * as original from '${ORIGINAL}?original';
  export const { luaOf } = original;
  export const texts = [];
  export function scriptOf(...parts) {
    texts.push(luaOf(...parts));
    return original.scriptOf(...parts);
  }
  export const orderedScriptOf = scriptOf;`;

registerHooks({
  load: (url, context, next) =>
    url === ORIGINAL ? { format: 'module', source: RECORDING, shortCircuit: true } : next(url, context),
});
await import('./redis.ts');
const { texts } = await import(ORIGINAL);
process.stdout.write(JSON.stringify(texts));
