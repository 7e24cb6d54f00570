import { backendsWith } from '../07bd7404/backends.mjs';
import { runPart } from '../support/checks.mjs';
import { FEATURES } from './features.mjs';

await runPart(backendsWith(FEATURES));
