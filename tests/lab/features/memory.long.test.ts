import { memory } from 'quorate/engines/memory';
import { describeDashboard, QUIET } from './suite.fixture.ts';

describeDashboard(async () => memory(QUIET));
