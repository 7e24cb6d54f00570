import { makeSharedKey } from '@quorate/env/node';
import { Command } from 'commander';
import { print, withExamples } from '../support/with-client.ts';

export function dataKeyCommand(): Command {
  return withExamples(new Command('data-key'), [
    'quorate data-key > data.key    # then copy the file to every process that shares data',
    'quorate data-key >> data.key   # rotate: add the key everywhere, move it first everywhere, then remove the old one',
  ])
    .description('generate the secret key that authenticates processes and encrypts their shared data in transit')
    .action(() => print(makeSharedKey()));
}
