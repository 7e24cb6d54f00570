// The former import path of `quorate/scenarios/core`, plus the parser for scenario files.
export {
  aimedShape,
  describeShape,
  drawShape,
  formatScenario,
  type LaidOut,
  profileOf,
  runSeed,
  type Scenario,
  type SeedOptions,
  type SeedResult,
  type Shape,
  type Violation,
} from '@quorate/scenarios/core';
export { parseScenario } from './parse-scenario.ts';
