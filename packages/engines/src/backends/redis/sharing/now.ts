import { readFileSync } from 'node:fs';

/** The Lua that reads the server's clock. */
export const NOW: string = readFileSync(new URL('./lua/now.lua', import.meta.url), 'utf8');
