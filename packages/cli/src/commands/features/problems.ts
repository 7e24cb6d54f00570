import type { Problem } from '@quorate/engines';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { type Listed, type Listing, listed } from './engine-command.ts';

export const problems: Listing = {
  name: 'problems',
  description: 'list what needs an operator, such as dead letters and failed runs, and exit with 1 if anything does',
  argument: ['severity', 'error to ignore warnings (default: warning)'],
  examples: ['quorate problems --engine postgres://app@db.example/shop', 'quorate problems error --json'],
  async ask(shared, least = 'warning', time) {
    if (least !== 'error' && least !== 'warning')
      throw new SettingsError(`the severity must be error or warning, not ${least}`);
    const found = (await shared.admin.problems(time)).filter(
      ({ severity }) => least === 'warning' || severity === least,
    );
    if (found.length > 0) process.exitCode = 1;
    return listedProblems(found);
  },
};

export function listedProblems(found: readonly Problem[]): Listed {
  return listed(['SEVERITY', 'FEATURE', 'NAME', 'PROBLEM', 'ERROR'], found, (problem) => {
    const name = problem.part === undefined ? problem.name : `${problem.name}: ${problem.part}`;
    return [problem.severity, problem.feature, name, problem.message, problem.error];
  });
}
