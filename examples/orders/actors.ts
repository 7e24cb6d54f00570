import { defineActor } from 'quorate/actors';

export const ITEMS_MAX = 20;
const WEEK = 7 * 86_400_000;

/** One customer's cart. An actor handles one call at a time, so two browser tabs cannot overwrite each other. */
export const cart = defineActor('cart', {
  state: () => ({ items: [] as string[] }),
  calls: {
    /** Returns false if the cart is full. */
    add(self, item: string) {
      if (self.state.items.length >= ITEMS_MAX) return false;
      self.state.items.push(item);
      self.alarm('abandon', { delayMs: WEEK });
      return true;
    },
    /** Removes what was ordered, and keeps what the customer has added since. */
    take(self, ordered: string[]) {
      for (const item of ordered) {
        const at = self.state.items.indexOf(item);
        if (at >= 0) self.state.items.splice(at, 1);
      }
    },
  },
  reads: { items: (self) => self.state.items },
  alarms: { abandon: (self) => self.remove() },
});

/** The shop's totals, which a consumer group derives from the order events. */
export const sales = defineActor('sales', {
  state: () => ({ orders: 0, cents: 0 }),
  calls: {
    record(self, cents: number) {
      self.state.orders += 1;
      self.state.cents += cents;
    },
  },
  reads: { totals: (self) => self.state },
});
