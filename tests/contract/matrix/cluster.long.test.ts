import { onCluster } from '../cluster.fixture.ts';
import { describeMatrix } from './matrix.fixture.ts';

// These ports are below the ephemeral range and unused by other tests.
describeMatrix(await onCluster(7897));
