import { makeSharedKey } from '@quorate/env/node';
import { Command } from 'commander';
import { print, withExamples } from '../support/with-client.ts';

export function dataKeyCommand(): Command {
  return withExamples(new Command('data-key'), [
    'quorate data-key > data.key    # then give a copy to all processes that share data',
    'quorate data-key >> data.key   # a new one: once all accept it, put it first; once all use it, remove the old one',
  ])
    .description('make a key for processes that share data: whoever has it takes part, and nobody else can read')
    .action(() => print(makeSharedKey()));
}
