/** Extracts the code blocks from the pages of the operations manual. */
import { readFileSync } from 'node:fs';

export interface Block {
  /** The file and line of the block. */
  readonly place: string;
  readonly heading: string;
  readonly language: string;
  readonly text: string;
  /** The expected output, which the page shows below the block. */
  readonly output: string | undefined;
  /** The machines named in the block's first line. Default: `a`. */
  readonly machines: readonly string[];
  /** The path to save the block to, if its first line names one. */
  readonly file: string | undefined;
}

const EACH = ['a', 'b', 'c'];

export function blocksOf(path: string): readonly Block[] {
  const blocks: Block[] = [];
  let heading = '';
  let fence: { readonly indent: string; readonly language: string; readonly line: number } | undefined;
  let lines: string[] = [];
  for (const [at, line] of readFileSync(path, 'utf8').split('\n').entries()) {
    const [, indent, language] = /^( *)```(\w*)[\w ]*$/.exec(line) ?? [];
    if (fence === undefined && indent !== undefined) {
      fence = { indent, language: language ?? '', line: at + 1 };
      lines = [];
    } else if (fence !== undefined && indent !== undefined) {
      const text = lines.join('\n');
      if (fence.language === 'text') blocks.push({ ...blocks.pop()!, output: text });
      // tools/docs/readme-examples.integration.test.ts runs the TypeScript examples.
      else if (fence.language !== 'ts') blocks.push(blockOf(`${path}:${fence.line}`, heading, fence.language, text));
      fence = undefined;
    } else if (fence !== undefined) lines.push(line.slice(fence.indent.length));
    else if (line.startsWith('#')) heading = line.replace(/^#+ /, '');
  }
  return blocks;
}

function blockOf(place: string, heading: string, language: string, text: string): Block {
  const [, file, named] = /^(?:#|\/\/) (?:(\/\S+) )?on (.*)/.exec(text) ?? [];
  const machines = named?.startsWith('each machine') === true ? EACH : (named?.match(/\b[a-d]\b/g) ?? ['a']);
  return { place, heading, language, text, output: undefined, machines, file };
}
