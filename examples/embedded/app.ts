/**
 * @deprecated Run `app.mjs`, which needs no build. This file keeps the old path `examples/dist/embedded/app.js`
 * working.
 */
await import(new URL('../../embedded/app.mjs', import.meta.url).href);
