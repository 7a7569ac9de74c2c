# Kakao, October 2022: there was a fire in a data centre, and its power was switched off. KakaoTalk and Kakao Pay
# stopped for hours.
version: 1
name: city-power-loss-at-peak
cluster: {sites: 3x2, shards: 12}
load: {rate: 70%, warmUp: 2s}
faults:
  - {at: 5s, powerOff: site:Shenzhen, for: 8s}
  - {after: 1, wait: 3s, powerOff: site:Beijing, for: 4s}
expect: {collapse: never}
