# A city is lost on the ramp to the year's peak.
# On 11 November, payments climb to their yearly peak within moments of midnight. The city loses power on the way up,
# and returns at the peak, where it has to catch up. To ask this of your own night, replace the rates with yours.
version: 1
name: busiest-night
cluster: {cities: 3x2, shards: 12}
load: {rate: "15%:5s,25%:3s,35%:3s,45%:3s,60%:14s,30%:6s", warm-up: 2s}
faults:
  - {at: 9s, power-off: city:Shenzhen, for: 9s}
