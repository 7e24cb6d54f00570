import { expect, test } from 'vitest';
import { WriteThrottle } from './write-throttle.ts';

const MIB = 1024 ** 2;
const write = (mebibytes: number) => [{ start: '', data: new Uint8Array(mebibytes * MIB) }];

function throttleWith(onSleep: (throttle: WriteThrottle) => void = () => {}) {
  const clock = { ms: 0 };
  const throttle: WriteThrottle = new WriteThrottle(async (ms) => {
    clock.ms += ms;
    onSleep(throttle);
  });
  return { throttle, clock };
}

test('beyond the allowance, a write waits until four times its size has been copied', async () => {
  let copiedMiB = 0;
  const { throttle } = throttleWith((self) => {
    copiedMiB += 1;
    self.copied(MIB);
  });
  expect(throttle.admit(write(8))).toBeUndefined();
  await throttle.admit(write(3));
  expect(copiedMiB).toBe(12);
});

test('a stalled copy delays a write by half a second, and writes to other keys not at all', async () => {
  const { throttle, clock } = throttleWith();
  await throttle.admit(write(9));
  expect(clock.ms).toBe(500);
  expect(throttle.admit([])).toBeUndefined();
});

test('the end of the copy releases waiting and later writes', async () => {
  const { throttle, clock } = throttleWith((self) => self.lift());
  await throttle.admit(write(9));
  expect(clock.ms).toBe(20);
  expect(throttle.admit(write(9))).toBeUndefined();
});
