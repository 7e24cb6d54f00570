import type { MemberStatus } from '@quorate/cluster/core';

/** Returns a member's etcd peer URL: its native address, with `https` if nodes use TLS and `http` otherwise. */
export function peerUrlOf({ peerAddress }: Pick<MemberStatus, 'peerAddress'>, isSecure: boolean): string {
  return `${isSecure ? 'https' : 'http'}://${peerAddress}`;
}
