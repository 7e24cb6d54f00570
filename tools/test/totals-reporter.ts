import type { Reporter, TestCase, TestModule } from 'vitest/node';

interface Totals {
  passed: number;
  failed: number;
  skipped: number;
}

/**
 * Prints `N passed, N failed[, N skipped]` as the last line, and fails the run if anything failed or nothing passed.
 *
 * Failures include files that could not be loaded, uncaught errors, and suites whose setup failed (Vitest reports their
 * tests as skipped).
 */
export default class TotalsReporter implements Reporter {
  /** Vitest shows errors only when the run ends, which in the long tier can be more than an hour later. */
  onTestCaseResult(test: TestCase): void {
    const { state, errors } = test.result();
    if (state !== 'failed') return;
    for (const { stack, message } of errors) process.stdout.write(`failed: ${test.fullName}\n${stack ?? message}\n`);
  }

  onTestRunEnd(modules: readonly TestModule[], unhandledErrors: readonly unknown[]): void {
    const totals: Totals = { passed: 0, failed: unhandledErrors.length, skipped: 0 };
    for (const module of modules) count(module, totals);
    if (totals.failed > 0 || totals.passed === 0) process.exitCode = 1;
    const skipped = totals.skipped > 0 ? `, ${totals.skipped} skipped` : '';
    // Written on exit, so that it follows the output of every other reporter.
    process.once('exit', () => process.stdout.write(`${totals.passed} passed, ${totals.failed} failed${skipped}\n`));
  }
}

function count(module: TestModule, totals: Totals): void {
  for (const test of module.children.allTests()) {
    const { state } = test.result();
    totals[state === 'passed' || state === 'failed' ? state : 'skipped'] += 1;
  }
  const broken = [...module.children.allSuites()].filter((group) => group.errors().length > 0).length;
  // A module repeats its suites' errors, so count its own only if no suite failed.
  totals.failed += broken > 0 ? broken : Math.min(module.errors().length, 1);
}
