/** Finds the public methods and functions. */
import { join } from 'node:path';
import { openRepo } from '../../../tools/check/repo.js';
import type { Node, Repo } from '../../../tools/check/types.ts';
import { membersOf, publicApi } from '../../../tools/docs/api/public-api.js';

export const ROOT = join(import.meta.dirname, '../../..');

export interface Parameter {
  readonly name: string;
  readonly isOptional: boolean;
  readonly isOptions: boolean;
}

export interface PublicMethod {
  /** The name of its row, such as `Queue.add`, `postgres` or `kv:Kv.set`. */
  readonly id: string;
  /** The class or interface with its prefix. Undefined for a function. */
  readonly owner: string | undefined;
  readonly name: string;
  readonly parameters: readonly Parameter[];
  readonly isVariadic: boolean;
}

/** The prefix of the rows of each entry point that the rules concern. The others store nothing through Quorate. */
const PREFIXES: readonly (readonly [RegExp, string])[] = [
  [/^quorate\/engines(?!\/conformance)/, ''],
  [/^quorate\/actors$/, 'actors:'],
  [/^quorate\/cluster\/client$/, 'client:'],
  [/^quorate\/cluster\/kv$/, 'kv:'],
  [/^quorate\/services/, 'services:'],
];

/** Quorate calls these, and the application or a driver implements them. */
const CALLED_BY_QUORATE = [
  /engines\/src\/ports\/(?!sharing)/,
  /engines\/src\/(backends|integrations|runtime)\/.*#(?!RedisCoordinator$)[A-Z]/,
  /#(Step|WorkflowReference|StreamReference|CellHooks|CellStore|KvStore|KvStoreSnapshot)$/,
];
/** Errors and value types, and a type that only narrows the methods of `Coordinator`. */
const WITHOUT_CALLS = /#(\w+Error|KvU64|TypedCoordinator)$/;

const OPTIONS_TYPE =
  /^(Omit<|Pick<)?\w*(Options|Filter|Update|Definition|Declaration|Selector|Subject|QueueDelay|^Transaction)\b|^\{\s*(\/\*\*.*?\*\/\s*)?readonly \w+\?/s;

function parametersOf(text: string, node: Node): Parameter[] {
  return (node['params'] as Node[]).flatMap((parameter): Parameter[] => {
    const type = parameter['typeAnnotation'].typeAnnotation;
    const typeText = text.slice(type.start, type.end);
    if (/^Workflow(Signal|Request)Arguments/.test(typeText))
      return [
        ...(typeText.startsWith('WorkflowRequest') ? [{ name: 'name', isOptional: false, isOptions: false }] : []),
        { name: 'value', isOptional: true, isOptions: false },
        { name: 'options', isOptional: true, isOptions: true },
      ];
    if (parameter.type === 'RestElement') return [];
    const name: string = parameter['name'] ?? 'options';
    return [
      {
        name,
        isOptional: parameter['optional'] === true,
        isOptions: name === 'options' || OPTIONS_TYPE.test(typeText),
      },
    ];
  });
}

export function publicMethods(repo: Repo = openRepo(ROOT)): PublicMethod[] {
  const found = new Map<string, PublicMethod>();
  const seen = new Set<string>();
  for (const { specifier, exported } of publicApi(repo)) {
    const prefix = PREFIXES.find(([pattern]) => pattern.test(specifier))?.[1];
    if (prefix === undefined) continue;
    for (const item of exported) {
      if (seen.has(item.key) || [...CALLED_BY_QUORATE, WITHOUT_CALLS].some((each) => each.test(item.key))) continue;
      seen.add(item.key);
      const add = (owner: string | undefined, name: string, node: Node, text: string): void => {
        const id = owner === undefined ? prefix + name : `${owner}.${name}`;
        const parameters = parametersOf(text, node);
        const isVariadic = parameters.length < node['params'].length;
        found.set(id, { id, owner, name, parameters, isVariadic });
      };
      for (const node of item.nodes) {
        if (node.type === 'TSDeclareFunction') add(undefined, item.name, node, item.file.text);
        for (const { file, member } of membersOf(item, node)?.members ?? []) {
          const isMethod = member['kind'] === 'method' && !member['computed'] && !member['static'];
          if (isMethod && member['accessibility'] !== 'protected')
            add(prefix + item.name, member['key'].name, member['value'] ?? member, file.text);
        }
      }
    }
  }
  return [...found.values()];
}
