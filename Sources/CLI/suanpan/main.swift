import SuanpanCommands

Program.main()
