import { execFileSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { selecting } from './database.ts';
import { luaOf } from './script.ts';

/** Returns the text of every script that the backend defines. */
function allScripts(): string[] {
  const program = `${import.meta.dirname}/print-scripts.fixture.ts`;
  const printed = execFileSync(process.execPath, [program], { encoding: 'utf8', maxBuffer: 2 ** 26 });
  return [selecting(1), ...JSON.parse(printed)];
}

/** Returns the upper-case names that a script uses before declaring them. Redis reports one only on reaching it. */
function undeclaredIn(script: string): string[] {
  const code = script.replace(/'(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*"/g, '');
  const declared = new Set(['KEYS', 'ARGV']);
  const undeclared = new Set<string>();
  for (const [name, locals] of code.matchAll(/\blocal ([\w, ]+)|\b[A-Z][A-Z_]+\b/g)) {
    if (locals !== undefined) for (const local of locals.split(',')) declared.add(local.trim());
    else if (!declared.has(name)) undeclared.add(name);
  }
  return [...undeclared];
}

test('constants become Lua locals, and comment lines and indentation are removed', () => {
  const constants = { COUNT: 3, TEXT: 'a"b', LIST: ['x', 'y'], SET: new Set(['x']) };
  expect(luaOf(constants, '-- A comment.\n\n  return COUNT\n')).toBe(
    'local COUNT,TEXT,LIST,SET = 3,"a\\"b",{"x","y"},{["x"] = true}\nreturn COUNT',
  );
});

test('a constant that is missing or declared too late is found', () => {
  expect(undeclaredIn(luaOf({ A_MS: 1 }, "return A_MS + B_MS + LATE .. 'TEXT'", { LATE: 2 }))).toEqual([
    'B_MS',
    'LATE',
  ]);
});

test('every Lua file is part of a script, and every script has the constants that it uses', () => {
  const scripts = allScripts();
  const files = globSync(`${import.meta.dirname}/**/*.lua`);
  const isUsed = (file: string): boolean => scripts.some((text) => text.includes(luaOf(readFileSync(file, 'utf8'))));
  expect(files).not.toEqual([]);
  expect(files.filter((file) => !isUsed(file))).toEqual([]);
  expect(scripts.flatMap(undeclaredIn)).toEqual([]);
}, 30_000);
